import { Worker } from 'node:worker_threads';
import { ARBITER_WORKER } from '../../package/files.ts';
import { PendingRequests } from '../system/pending-requests.ts';
import type { ArbiterStore } from './objects.ts';

/**
 * The worker thread ends after this time without a request, for example after the arbiter was
 * removed.
 */
const IDLE_MS_MAX = 60_000;

/** A bucket operation for the worker thread: a create if it has `text`, otherwise a read. */
export interface BucketRequest {
  readonly id: number;
  readonly url: string;
  readonly name: string;
  readonly text?: string;
}

/** The worker thread's result or error message for the request with this `id`. */
export type BucketResponse =
  | { readonly id: number; readonly result: string | boolean | null }
  | { readonly id: number; readonly problem: string };

/**
 * Accesses the arbiter's bucket from a worker thread, which starts with the first request. Loading
 * the S3 client on the main thread would block it long enough for the server to lose its Raft
 * leaderships.
 */
export class ArbiterThread implements ArbiterStore {
  readonly #pending = new PendingRequests();
  #running: { readonly worker: Worker; readonly idle: NodeJS.Timeout } | null = null;

  read(url: string, name: string): Promise<string | null> {
    return this.#send({ url, name }) as Promise<string | null>;
  }

  create(url: string, name: string, text: string): Promise<boolean> {
    return this.#send({ url, name, text }) as Promise<boolean>;
  }

  /** Ends the thread, and rejects the requests in flight. The next request starts a new thread. */
  close(cause = new Error('the thread of the arbiter has ended')): void {
    clearTimeout(this.#running?.idle);
    void this.#running?.worker.terminate();
    this.#running = null;
    this.#pending.rejectAll(cause);
  }

  #send(request: Omit<BucketRequest, 'id'>): Promise<unknown> {
    this.#running ??= {
      worker: this.#start(),
      idle: setTimeout(() => this.close(), IDLE_MS_MAX).unref(),
    };
    const { worker, idle } = this.#running;
    idle.refresh();
    return this.#pending.add((id) =>
      worker.postMessage({ id, ...request } satisfies BucketRequest),
    );
  }

  #start(): Worker {
    const worker = new Worker(ARBITER_WORKER, { name: 'arbiter' });
    worker.on('message', (response: BucketResponse) => {
      const request = this.#pending.take(response.id);
      if ('problem' in response) request?.reject(new Error(response.problem));
      else request?.resolve(response.result);
    });
    worker.on('error', (error: Error) => {
      if (this.#running?.worker === worker) this.close(error);
    });
    worker.unref();
    return worker;
  }
}
