import { Worker } from 'node:worker_threads';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { EXPORT_WORKER } from '../../../package/files.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type { CutTask } from './cut.ts';
import type { LogsLocation } from './open-logs.ts';
import type { CrossingsOf } from './unit-requests.ts';

/**
 * A job for an export thread: an audit export (bundle), a backup increment (cut), the size and root
 * of all units' audit logs at a cluster-wide snapshot, or another server's request about one unit.
 */
export type ExportTask = { readonly place: LogsLocation; readonly self: number } & (
  | { readonly request: BundleRequest; readonly sealed: number; readonly hasOlderReplicas: boolean }
  | { readonly cut: CutTask }
  | { readonly headsAt: number }
  | { readonly unit: number; readonly unitRequest: Uint8Array }
);

/**
 * The services that the main thread provides to an export thread. Any failure reaches the export as
 * `unavailable`.
 */
export interface ExportHost {
  holders(unit: number): readonly number[];
  crossings: CrossingsOf;
  found(finding: CorruptionReport): void;
  /**
   * Starts a request to another server that has a replica of `unit`, and cancels the previous
   * request.
   */
  send(server: number, unit: number, request: Uint8Array): void;
  /**
   * Returns the next chunk of the other server's response to the current request, or null at its
   * end.
   */
  receive(): Promise<BundlePart | null>;
  pause(ms: number): Promise<void>;
}

/**
 * Start-up data of an export thread. `replied` and `unwanted` are shared-memory flags that the main
 * thread sets, which reach the worker even while it is blocked or busy.
 */
export interface ExportThreadData {
  readonly replied: Int32Array;
  readonly unwanted: Int32Array;
  /**
   * Whether the job is only a few reads for a waiting caller. If so, the thread's OS priority is
   * not lowered.
   */
  readonly isBrief: boolean;
}

export type HostReply = { readonly value: unknown } | { readonly problem: string };
export type ToExport = ExportTask | null | 'next' | 'close';
/**
 * A message from an export thread: the next chunk (null at the end), an error, or a call to the
 * main thread.
 */
export type FromExport =
  | { readonly chunk: BundlePart | null }
  | { readonly code: string; readonly message: string }
  | { readonly name: keyof ExportHost; readonly values: readonly unknown[] };

/**
 * Runs an export in its own worker thread, so that neither transfers nor checkpoints wait for it.
 * The thread produces a chunk only on request. While `next` is pending, only `close` may be called.
 */
export class ExportThread {
  readonly #worker: Worker;
  readonly #replied = new Int32Array(new SharedArrayBuffer(4));
  readonly #unwanted = new Int32Array(new SharedArrayBuffer(4));
  #isBusy = false;
  #pending = Promise.withResolvers<BundlePart | null>();
  #hasEnded = false;

  constructor(host: ExportHost, isBrief = false) {
    const workerData: ExportThreadData = {
      replied: this.#replied,
      unwanted: this.#unwanted,
      isBrief,
    };
    this.#worker = new Worker(EXPORT_WORKER, { workerData });
    this.#pending.resolve(null);
    this.#worker.on('message', (message: FromExport) => {
      if ('name' in message) void this.#serve(host[message.name], message.values);
      else if ('chunk' in message) this.#pending.resolve(message.chunk);
      else this.#pending.reject(new EvenkeelError(message.code, message.message));
    });
    this.#worker.on('error', (error) => this.#pending.reject(error));
    this.#worker.on('exit', () => {
      this.#hasEnded = true;
      this.#pending.reject(new Error('the thread of an export ended'));
    });
    // An export must not keep a stopping server alive.
    this.#worker.unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether a call of `next` is pending. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Ends the previous task and closes its files, then starts `task` unless it is null. */
  begin(task: ExportTask | null): void {
    this.#post(task);
  }

  /**
   * Returns the export's next chunk, or null at the end. Rejects with the export's error if it
   * fails.
   */
  next(): Promise<BundlePart | null> {
    if (this.#hasEnded) return Promise.reject(new Error('the thread of an export ended'));
    this.#pending = Promise.withResolvers();
    this.#post('next');
    this.#isBusy = true;
    return this.#pending.promise.finally(() => {
      this.#isBusy = false;
    });
  }

  /** Ends the thread. It abandons any chunk in progress, and a pending `next` returns null. */
  close(): void {
    Atomics.store(this.#unwanted, 0, 1);
    // Wait until the worker is idle, or it would take the message for a reply from the main thread.
    const end = (): void => this.#post('close');
    this.#pending.promise.then(end, end);
  }

  async #serve(work: (...values: never[]) => unknown, values: readonly unknown[]): Promise<void> {
    try {
      this.#post({ value: await work(...(values as never[])) });
    } catch (error) {
      this.#post({ problem: (error as Error).message });
    }
    Atomics.store(this.#replied, 0, 1);
    Atomics.notify(this.#replied, 0);
  }

  #post(message: ToExport | HostReply): void {
    this.#worker.postMessage(message);
  }
}
