import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';

/**
 * Reruns this command as a child process, forwards SIGINT and SIGTERM, and exits with its status.
 *
 * For running as PID 1 in a container, where Linux drops signals that have no handler. A handler
 * would not do, because it cannot run while the event loop is blocked. In a child, signals have
 * their default effect.
 */
export function runAsChild(): void {
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, () => child.kill(name));
  const args = [...process.execArgv, ...process.argv.slice(1)];
  const child = spawn(process.execPath, args, { stdio: stdioFor(args) });
  child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal!]));
}

/**
 * Returns the child's `stdio`: descriptors 0 to 2, plus each that an argument names, such as
 * /dev/fd/3. Node would not pass those on by default.
 */
function stdioFor(args: readonly string[]): ('inherit' | 'ignore' | number)[] {
  const named = [...args.join(' ').matchAll(/\/(?:dev|proc\/self)\/fd\/(\d+)/g)]
    .filter(([path]) => existsSync(path))
    .map(([, number]) => Number(number));
  return Array.from({ length: Math.max(2, ...named) + 1 }, (_, number) => {
    if (number <= 2) return 'inherit';
    return named.includes(number) ? number : 'ignore';
  });
}
