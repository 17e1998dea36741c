import { on } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Rates } from '../../bank/index.ts';
import type { Ledger } from '../../client/index.ts';
import { addressesFrom } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { WORK_WORKER } from '../../package/files.ts';

export interface WorkData {
  readonly addresses: readonly string[];
  readonly ledger: Ledger;
  readonly rates: Rates;
}

export interface WorkNews {
  readonly loans: number;
  readonly isDone: boolean;
}

/** Does the work of all closed days that lack it, and gives the number of loans on the last one. */
export type Work = (tell: (loans: number) => void, signal?: AbortSignal) => Promise<number>;

/**
 * Starts a thread for the days' work. Commands take a cut at their usual priority and then work at the
 * lowest, and a thread that has once given way can't rise again for the next cut.
 */
export function startWork(cluster: LocalCluster, ledger: Ledger, rates: Rates): Work {
  const addresses = addressesFrom(cluster, cluster.servers[0]!.id);
  const workerData: WorkData = { addresses, ledger, rates };
  const worker = new Worker(WORK_WORKER, { workerData });
  const news = on(worker, 'message', { close: ['exit'] }) as AsyncIterator<[WorkNews]>;
  cluster.once('stopping', () => void worker.terminate());
  return async (tell, signal) => {
    worker.postMessage('work');
    for (let next = await news.next(); next.done !== true; next = await news.next()) {
      signal?.throwIfAborted();
      const [{ loans, isDone }] = next.value;
      if (isDone) return loans;
      tell(loans);
    }
    throw new Error("the day's work has ended with its cluster");
  };
}
