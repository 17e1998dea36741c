import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';

/**
 * Runs this command again as a child, passes signals on to it, and exits as it does.
 *
 * Linux drops a signal to process 1 of a container unless a handler is set, and a handler runs only
 * between two turns of the event loop. In a child, signals work as they do anywhere else.
 */
export function runAsChild(): void {
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, () => child.kill(name));
  const args = [...process.execArgv, ...process.argv.slice(1)];
  const child = spawn(process.execPath, args, { stdio: stdioFor(args) });
  child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal!]));
}

/** Node keeps further descriptors from its children, but a file may be given as /dev/fd/3. */
function stdioFor(args: readonly string[]): ('inherit' | 'ignore' | number)[] {
  const named = [...args.join(' ').matchAll(/\/(?:dev|proc\/self)\/fd\/(\d+)/g)]
    .filter(([path]) => existsSync(path))
    .map(([, number]) => Number(number));
  return Array.from({ length: Math.max(2, ...named) + 1 }, (_, number) => {
    if (number <= 2) return 'inherit';
    return named.includes(number) ? number : 'ignore';
  });
}
