import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { procStat } from '../live/faults/proc-stat.ts';
import { round, timed } from './runner/timings.ts';
import { TICKS_PER_SECOND } from './usage.ts';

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

export interface Cost {
  readonly seconds: number;
  readonly cpu_seconds: number;
}

/** Times commands that have ended when `work` has. */
export async function costOfCommands(work: () => Promise<unknown>): Promise<Cost> {
  // Fields 16 and 17 are the user and system time of the children that have ended.
  const ticks = () => Number(procStat(process.pid)[13]) + Number(procStat(process.pid)[14]);
  const before = ticks();
  const { seconds } = await timed(work);
  return { seconds: round(seconds), cpu_seconds: (ticks() - before) / TICKS_PER_SECOND };
}
