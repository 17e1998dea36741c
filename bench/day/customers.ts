import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Ledger } from '../../client/index.ts';
import { addressesFrom } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { CUSTOMERS_WORKER } from '../../package/files.ts';
import type { Plan } from './plan.ts';

export interface CustomersTask {
  readonly ledger: Ledger;
  readonly plan: Plan;
  readonly perSecond: number;
  /** This share of the transfers goes between units. */
  readonly crossings: number;
}

export interface CustomersData extends CustomersTask {
  /** Each list of addresses gets a client. */
  readonly addresses: readonly (readonly string[])[];
}

/** Both lists have an item for each request, in the order of the answers. */
export interface Requests {
  /** These times are those of `sharedNowMs`. */
  readonly dueMs: number[];
  readonly tookMs: number[];
  /** This counts the requests that were refused or have failed, by their reason. */
  readonly failures: Record<string, number>;
}

/** Gives a time that all threads can compare. */
export function sharedNowMs(): number {
  return performance.timeOrigin + performance.now();
}

/**
 * Lets customers book at a steady rate for as long as `work` takes. They have a thread of their own,
 * for in the runner's they would wait for the runner, and not for the servers.
 */
export async function withCustomers<T>(
  cluster: LocalCluster,
  task: CustomersTask,
  work: () => Promise<T>,
): Promise<[T, Requests]> {
  // The customers are in the two zones of the city.
  const addresses = cluster.servers.slice(0, 2).map(({ id }) => addressesFrom(cluster, id));
  const workerData: CustomersData = { ...task, addresses };
  const worker = new Worker(CUSTOMERS_WORKER, { workerData });
  cluster.once('stopping', () => void worker.terminate());
  await once(worker, 'message');
  const ended = once(worker, 'message') as Promise<[Requests]>;
  const [result, [requests]] = await Promise.all([
    work().finally(() => worker.postMessage('stop')),
    ended,
  ]);
  return [result, requests];
}
