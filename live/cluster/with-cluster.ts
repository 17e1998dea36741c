import { LocalCluster, type LocalClusterOptions } from './local-cluster.ts';

export interface WithClusterOptions extends LocalClusterOptions {
  /** Cancels the work. The abort reason is thrown once all servers have stopped. */
  readonly signal: AbortSignal;
}

/**
 * Creates a local cluster, passes it to `work`, which must start it, and stops it however `work`
 * ends.
 */
export async function withCluster<T>(
  options: WithClusterOptions,
  work: (cluster: LocalCluster) => Promise<T>,
): Promise<T> {
  const { signal } = options;
  const cluster = await LocalCluster.create(options);
  const aborted = Promise.withResolvers<never>();
  const abort = () => aborted.reject(signal.reason);
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  try {
    return await Promise.race([work(cluster), aborted.promise]);
  } finally {
    signal.removeEventListener('abort', abort);
    await cluster.stop();
  }
}
