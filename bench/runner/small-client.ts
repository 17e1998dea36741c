import { setPriority } from 'node:os';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { SMALL_CLIENT_WORKER } from '../../package/files.ts';
import { withLoadThread } from './thread.ts';
import type { Timings } from './timings.ts';

export interface SmallClientTask {
  readonly addresses: readonly string[];
  readonly accounts: number;
  /** Requests a second. */
  readonly perSecond: number;
  /** The requests with odd numbers look an account up. All others are single transfers. */
  readonly looksUp: boolean;
}

/** The thread of the large clients yields by this much, as if it had a machine of its own. */
const NICENESS = 10;

/**
 * Runs a client with few requests beside `work`, which drives large clients. The calling thread keeps
 * its lower priority afterwards.
 */
export function withSmallClient<T>(
  cluster: LocalCluster,
  task: SmallClientTask,
  work: () => Promise<T>,
): Promise<[T, Timings]> {
  return withLoadThread(cluster, SMALL_CLIENT_WORKER, task, () => {
    // Linux sets the priority of this thread alone, and of those that it starts later.
    if (process.platform === 'linux') setPriority(NICENESS);
    return work();
  });
}
