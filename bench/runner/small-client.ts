import { setPriority } from 'node:os';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { SMALL_CLIENT_WORKER } from '../../package/files.ts';
import { withLoadThread } from './thread.ts';
import type { Timings } from './timings.ts';

export interface SmallClientTask {
  readonly addresses: readonly string[];
  readonly accounts: number;
  /** Requests per second. */
  readonly perSecond: number;
  /** Whether odd-numbered requests are account lookups. All other requests are single transfers. */
  readonly looksUp: boolean;
}

/**
 * Nice value for the thread that drives the heavy load, so that it does not slow the small client,
 * as if it ran on another machine.
 */
const NICENESS = 10;

/**
 * Runs a low-rate client in a worker thread while `work` generates heavy load, and returns its
 * timings with the result. On Linux this lowers the calling thread's priority for good.
 */
export function withSmallClient<T>(
  cluster: LocalCluster,
  task: SmallClientTask,
  work: () => Promise<T>,
): Promise<[T, Timings]> {
  return withLoadThread(cluster, SMALL_CLIENT_WORKER, task, () => {
    // On Linux this affects only the calling thread, and threads that it starts later.
    if (process.platform === 'linux') setPriority(NICENESS);
    return work();
  });
}
