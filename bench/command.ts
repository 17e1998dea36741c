import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { procStat } from '../live/faults/proc-stat.ts';
import { round, timed } from './runner/timings.ts';
import { TICKS_PER_SECOND } from './usage.ts';

export interface TimedCommand {
  readonly pid: number;
  /**
   * Resolves with the command's output and its wall-clock time. Rejects unless the exit code is 0.
   */
  readonly ended: Promise<{ readonly stdout: string; readonly seconds: number }>;
}

/** Starts a child process and times it until it exits. */
export function startTimed([file, ...args]: readonly string[], signal: AbortSignal): TimedCommand {
  let pid = 0;
  const ended = timed(() => {
    const running = promisify(execFile)(file!, args, { signal });
    pid = running.child.pid!;
    return running;
  }).then(({ result, seconds }) => ({ stdout: result.stdout, seconds: round(seconds) }));
  return { pid, ended };
}

export interface CommandCost {
  readonly seconds: number;
  readonly cpu_seconds: number;
}

/**
 * Returns the wall-clock time of `work`, and the CPU time of the child processes that exited during
 * it.
 */
export async function costOfCommands(work: () => Promise<unknown>): Promise<CommandCost> {
  // Fields 16 and 17 of /proc/PID/stat are the user and system time of children that have exited.
  const ticks = () => Number(procStat(process.pid)[13]) + Number(procStat(process.pid)[14]);
  const before = ticks();
  const { seconds } = await timed(work);
  return { seconds: round(seconds), cpu_seconds: (ticks() - before) / TICKS_PER_SECOND };
}
