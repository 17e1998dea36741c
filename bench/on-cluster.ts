import type { EvenkeelClient } from '../client/index.ts';
import { clientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster, LocalClusterOptions } from '../live/cluster/local-cluster.ts';
import { type WithClusterOptions, withCluster } from '../live/cluster/with-cluster.ts';
import { until } from '../live/until.ts';
import { isMemoryFileSystem } from '../server/system/files/data-folder.ts';
import { watchExits } from './server-exit.ts';

/** Options shared by all benchmarks that start their own cluster. */
export interface OnClusterOptions
  extends Pick<WithClusterOptions, 'dataDir' | 'units' | 'command' | 'onWait' | 'signal'> {
  readonly progress: (text: string) => void;
}

/**
 * Timeout for servers to finish background work after a load, such as writing their books and audit
 * logs.
 */
export const SETTLE_MS_MAX = 120_000;

/**
 * Starts a local cluster, runs `work` with one client per server, and stops the cluster. Fails if a
 * server exits unexpectedly.
 */
export function onCluster<T>(
  options: OnClusterOptions,
  more: Pick<
    LocalClusterOptions,
    | 'zones'
    | 'serversPerZone'
    | 'grows'
    | 'drill'
    | 'overrides'
    | 'tls'
    | 'administrators'
    | 'metrics'
  >,
  work: (cluster: LocalCluster, clients: readonly EvenkeelClient[]) => Promise<T>,
): Promise<T> {
  const { dataDir, progress } = options;
  mustBeOnDisk(dataDir);
  progress('starting servers');
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  return withCluster({ ...options, ...more, signal }, async (cluster) => {
    watchExits(cluster, signal, (error) => failure.abort(error));
    await cluster.start();
    return work(cluster, clientsOf(cluster));
  });
}

export function mustBeOnDisk(dataDir: string): void {
  if (isMemoryFileSystem(dataDir)) {
    throw new RangeError(
      `${dataDir} is in memory, where a sync costs nothing, so the results would mislead. Name a folder on a disk`,
    );
  }
}

/**
 * Retries a membership or placement change while it is refused for a transient reason, such as a
 * previous change in flight or a new server that is still starting. Returns the time it took, in
 * ms.
 */
export function whenAllowed(change: () => Promise<unknown>): Promise<number> {
  const retries = (error: Error): false => {
    if (/\b(change_in_flight|server_silent|quorum_at_risk):/.test(error.message)) return false;
    throw error;
  };
  return until('a change of the cluster', SETTLE_MS_MAX, () => change().then(() => true, retries));
}
