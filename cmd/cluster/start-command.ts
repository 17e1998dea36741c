import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { FailedError } from '../../tools/terminal/exit.ts';

/** Runs the shell command of `--start`, with its output on stderr. Throws `start_failed`. */
export async function runStartCommand(line: string): Promise<void> {
  const child = spawn(line, { shell: true, stdio: ['ignore', process.stderr, process.stderr] });
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (code === 0) return;
  throw new FailedError(
    `start_failed: '${line}' has exited with ${code ?? signal}; fix the cause, and run this command again`,
  );
}
