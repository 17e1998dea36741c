import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { round, timed } from './runner/timings.ts';

export interface Started {
  readonly pid: number;
  /** Rejects unless the command exits with 0. */
  readonly ended: Promise<{ readonly stdout: string; readonly seconds: number }>;
}

/** Starts a command, and times it from its start to its end. */
export function startTimed([file, ...args]: readonly string[], signal: AbortSignal): Started {
  let pid = 0;
  const ended = timed(() => {
    const running = promisify(execFile)(file!, args, { signal });
    pid = running.child.pid!;
    return running;
  }).then(({ result, seconds }) => ({ stdout: result.stdout, seconds: round(seconds) }));
  return { pid, ended };
}
