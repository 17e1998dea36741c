import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The CPU time that a server's process has used, in microseconds. */
export interface ThreadCpu {
  /**
   * The thread that runs the core counts here with all that help it: the collector's, the
   * compiler's, those that wait for files.
   */
  readonly logicUs: number;
  /** The thread that writes the books counts here. */
  readonly storageUs: number;
}

/** Linux gives this name to the threads that Node starts as workers, but for that of the log. */
const WORKER = 'WorkerThread';

export function threadCpu(pid: number): ThreadCpu {
  let logicUs = 0;
  let storageUs = 0;
  const tasks = `/proc/${pid}/task`;
  for (const task of readdirSync(tasks)) {
    const folder = join(tasks, task);
    // The first number is the time on a core, in ns.
    const us = Number(readFileSync(join(folder, 'schedstat'), 'utf8').split(' ')[0]) / 1_000;
    if (readFileSync(join(folder, 'comm'), 'utf8').trim() === WORKER) storageUs += us;
    else logicUs += us;
  }
  return { logicUs, storageUs };
}
