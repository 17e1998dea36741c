import { Worker } from 'node:worker_threads';
import { SMALL_CLIENT_WORKER } from '../../package/files.ts';

/** A request of the small client. */
export interface Asked {
  readonly kind: 'transfer' | 'lookup';
  /** The time when the request fell due, in ms since 1970. */
  readonly dueMs: number;
  readonly tookMs: number;
  /** Null if the transfer was booked, or the account found. */
  readonly failure: string | null;
}

export interface SmallClientTask {
  readonly addresses: readonly string[];
  readonly accounts: number;
  readonly perSecond: number;
  /** The client also looks an account up between each two transfers. */
  readonly looksUp?: boolean;
}

/**
 * Asks for a few transfers a second beside large clients. This client has a thread of its own, for
 * in theirs it would wait for them, and not for the servers.
 */
export class SmallClient {
  readonly #worker: Worker;
  readonly #ended = Promise.withResolvers<readonly Asked[]>();

  constructor(task: SmallClientTask) {
    this.#worker = new Worker(SMALL_CLIENT_WORKER, { workerData: task });
    this.#worker.on('message', (all: readonly Asked[]) => this.#ended.resolve(all));
    this.#worker.on('error', (error) => this.#ended.reject(error));
    this.#ended.promise.catch(() => {});
  }

  /** Waits for the last answer, and gives all. */
  async stop(): Promise<readonly Asked[]> {
    this.#worker.postMessage('stop');
    return await this.#ended.promise;
  }

  /** Ends the thread without waiting for answers. */
  async end(): Promise<void> {
    await this.#worker.terminate();
  }
}
