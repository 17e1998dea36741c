import { Worker } from 'node:worker_threads';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { EXPORT_WORKER } from '../../../package/files.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Finding } from '../log/damage.ts';
import type { CrossingsOf } from './answers.ts';
import type { CutTask } from './cut.ts';
import type { LogsPlace } from './open-logs.ts';

/** A task is a bundle, a cut, all units' heads at an epoch, or another server's question for one of these. */
export type ExportTask = { readonly place: LogsPlace; readonly self: number } & (
  | { readonly request: BundleRequest; readonly sealed: number; readonly isUpgrading: boolean }
  | { readonly cut: CutTask }
  | { readonly headsAt: number }
  | { readonly unit: number; readonly question: Uint8Array }
);

/** The main thread does this for an export. Whatever fails here is `unavailable` there. */
export interface ExportHost {
  holders(unit: number): readonly number[];
  crossings: CrossingsOf;
  found(finding: Finding): void;
  /** Begins a call to a holder, and ends the one before. */
  send(server: number, unit: number, question: Uint8Array): void;
  /** Gives the next piece of that call, and null at its end. */
  receive(): Promise<BundlePart | null>;
  pause(ms: number): Promise<void>;
}

/** The main thread sets these, which reaches the worker even while it takes no messages. */
export interface ExportFlags {
  readonly replied: Int32Array;
  readonly unwanted: Int32Array;
  /** A caller waits for a few reads, so the thread keeps the server's priority. */
  readonly isBrief: boolean;
}

export type HostReply = { readonly value: unknown } | { readonly trouble: string };
export type ToExport = ExportTask | null | 'next' | 'close';
/** A piece that is null ends the export. */
export type FromExport =
  | { readonly piece: BundlePart | null }
  | { readonly code: string; readonly message: string }
  | { readonly name: keyof ExportHost; readonly values: readonly unknown[] };

/**
 * Makes an export in a thread of its own, so that neither transfers nor checkpoints wait for it.
 * The thread makes a piece only when asked for one. Call only `close` while `next` is under way.
 */
export class ExportThread {
  readonly #worker: Worker;
  readonly #replied = new Int32Array(new SharedArrayBuffer(4));
  readonly #unwanted = new Int32Array(new SharedArrayBuffer(4));
  #isBusy = false;
  #asked = Promise.withResolvers<BundlePart | null>();
  #hasEnded = false;

  constructor(host: ExportHost, isBrief = false) {
    const workerData: ExportFlags = { replied: this.#replied, unwanted: this.#unwanted, isBrief };
    this.#worker = new Worker(EXPORT_WORKER, { workerData });
    this.#asked.resolve(null);
    this.#worker.on('message', (message: FromExport) => {
      if ('name' in message) void this.#serve(host[message.name], message.values);
      else if ('piece' in message) this.#asked.resolve(message.piece);
      else this.#asked.reject(new EvenkeelError(message.code, message.message));
    });
    this.#worker.on('error', (error) => this.#asked.reject(error));
    this.#worker.on('exit', () => {
      this.#hasEnded = true;
      this.#asked.reject(new Error('the thread of an export ended'));
    });
    // An export never keeps a stopping server alive.
    this.#worker.unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** True while `next` is under way. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Ends the task before, and closes its files. */
  begin(task: ExportTask | null): void {
    this.#post(task);
  }

  /** Gives the next piece, and null at the end. Fails as `exportBundle` and `exportCut` do. */
  next(): Promise<BundlePart | null> {
    if (this.#hasEnded) return Promise.reject(new Error('the thread of an export ended'));
    this.#asked = Promise.withResolvers();
    this.#post('next');
    this.#isBusy = true;
    return this.#asked.promise.finally(() => {
      this.#isBusy = false;
    });
  }

  /** Ends the thread. It gives up a piece that it is making, and that `next` gives null. */
  close(): void {
    Atomics.store(this.#unwanted, 0, 1);
    // A busy worker would take the message for the reply of its host.
    const end = (): void => this.#post('close');
    this.#asked.promise.then(end, end);
  }

  async #serve(work: (...values: never[]) => unknown, values: readonly unknown[]): Promise<void> {
    try {
      this.#post({ value: await work(...(values as never[])) });
    } catch (error) {
      this.#post({ trouble: (error as Error).message });
    }
    Atomics.store(this.#replied, 0, 1);
    Atomics.notify(this.#replied, 0);
  }

  #post(message: ToExport | HostReply): void {
    this.#worker.postMessage(message);
  }
}
