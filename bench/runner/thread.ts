import { once } from 'node:events';
import { parentPort, Worker } from 'node:worker_threads';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { type SendRequest, sendAtRate } from './loops.ts';
import type { Timings } from './timings.ts';

/**
 * Runs the open-loop load in the worker `file` while `work` runs, and returns its timings with the
 * result. A separate thread is needed because otherwise the latencies would include waiting for
 * `work`'s event loop.
 */
export async function withLoadThread<T>(
  cluster: LocalCluster,
  file: URL,
  workerData: unknown,
  work: () => Promise<T>,
): Promise<[T, Timings]> {
  const worker = new Worker(file, { workerData });
  cluster.once('stopping', () => void worker.terminate());
  await once(worker, 'message');
  const ended = once(worker, 'message').then(([timings]) => timings as Timings);
  return Promise.all([work().finally(() => worker.postMessage('stop')), ended]);
}

/**
 * The worker's side of `withLoadThread`: sends requests at a fixed rate until told to stop, then
 * posts their timings, including failures.
 */
export async function runLoadThread(perSecond: number, send: SendRequest): Promise<void> {
  const stopping = new AbortController();
  parentPort!.once('message', () => stopping.abort());
  parentPort!.postMessage('ready');
  const rate = { perSecond, signal: stopping.signal, recordsFailures: true };
  parentPort!.postMessage(await sendAtRate(rate, send));
}
