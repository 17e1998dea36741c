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

export interface WorkProgress {
  readonly loans: number;
  readonly isDone: boolean;
}

/**
 * Does the outstanding end-of-day work of all closed days, and returns the number of loans
 * processed on the last one. `report` gets the running count.
 */
export type DayWork = (report: (loans: number) => void, signal?: AbortSignal) => Promise<number>;

/**
 * Starts a worker thread for the end-of-day work. The real commands close a day at normal priority
 * and then work at the lowest, and a thread cannot raise its priority again for the next close.
 */
export function startWork(cluster: LocalCluster, ledger: Ledger, rates: Rates): DayWork {
  const addresses = addressesFrom(cluster, cluster.servers[0]!.id);
  const workerData: WorkData = { addresses, ledger, rates };
  const worker = new Worker(WORK_WORKER, { workerData });
  const messages = on(worker, 'message', { close: ['exit'] }) as AsyncIterator<[WorkProgress]>;
  cluster.once('stopping', () => void worker.terminate());
  return async (report, signal) => {
    worker.postMessage('work');
    for (let next = await messages.next(); next.done !== true; next = await messages.next()) {
      signal?.throwIfAborted();
      const [{ loans, isDone }] = next.value;
      if (isDone) return loans;
      report(loans);
    }
    throw new Error("the day's work has ended with its cluster");
  };
}
