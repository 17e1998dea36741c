import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { RESTORE_WORKER } from '../../../package/files.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import { restoreFailed } from '../errors.ts';
import type { BuildCalls, BuildResponse } from './worker.ts';

/** Returns the large buffers that only this batch uses, which can go to another thread without a copy. */
export function transferListOf({ transfers }: WriteBatch): ArrayBuffer[] {
  return transfers.length === 0 ? [] : [transfers.buffer as ArrayBuffer];
}

/** A worker thread that takes part in building units' databases from a backup. */
export class BuildThread {
  readonly #stop = new Int32Array(new SharedArrayBuffer(4));
  readonly #worker = new Worker(RESTORE_WORKER, { workerData: this.#stop });
  /** Settles once the worker has loaded its modules, or has failed to. */
  readonly #loaded = once(this.#worker, 'message').then(
    () => null,
    (error: Error) => error,
  );
  #response: Promise<[BuildResponse]> | null = null;

  /** Runs one call for `unit` in the thread. The call before it must have ended. */
  async call<Name extends keyof BuildCalls>(
    unit: number,
    name: Name,
    input?: Parameters<BuildCalls[Name]>[0],
    buffers: readonly ArrayBuffer[] = [],
  ): Promise<Awaited<ReturnType<BuildCalls[Name]>>> {
    const failed = (error: unknown) => restoreFailed(`no books of unit ${unit} were made`, error);
    const loadError = await this.#loaded;
    if (loadError !== null) throw failed(loadError);
    if (this.#stop[0] !== 0) throw failed(new Error('the work has ended'));
    this.#worker.postMessage({ name, input }, buffers);
    this.#response = once(this.#worker, 'message') as Promise<[BuildResponse]>;
    const [reply] = await this.#response.catch((error: unknown) => Promise.reject(failed(error)));
    if ('result' in reply) return reply.result as Awaited<ReturnType<BuildCalls[Name]>>;
    throw reply.code === null ? failed(reply) : new EvenkeelError(reply.code, reply.message);
  }

  /**
   * Stops the worker. Terminating it while it loads SQLite, or inside a call of it, can abort the process, so it is first
   * asked to stop, and awaited.
   */
  async close(): Promise<void> {
    Atomics.store(this.#stop, 0, 1);
    await this.#loaded;
    await this.#response?.catch(() => {});
    await this.#worker.terminate();
  }
}
