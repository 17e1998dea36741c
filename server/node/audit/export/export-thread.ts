import { Worker } from 'node:worker_threads';
import type { BundlePart, BundleRequest } from '../../../../ledger/audit/bundle/request.ts';
import { EXPORT_WORKER } from '../../../../package/files.ts';
import { EvenkeelError } from '../../../core/error.ts';
import type { CutTask } from './cut.ts';
import type { LogsPlace } from './open-logs.ts';

export type ExportTask =
  | { readonly place: LogsPlace; readonly request: BundleRequest }
  | { readonly place: LogsPlace; readonly cut: CutTask };

export type ToExport = 'next' | 'close';
/** A piece that is null ends the export. */
export type FromExport =
  | { readonly piece: BundlePart | null }
  | { readonly code: string; readonly message: string };

/**
 * Makes one export in a thread of its own, so that neither transfers nor checkpoints wait for it.
 * The thread makes a piece only when asked for one.
 */
export class ExportThread {
  readonly #worker: Worker;
  #asked: PromiseWithResolvers<BundlePart | null> | null = null;

  constructor(task: ExportTask) {
    this.#worker = new Worker(EXPORT_WORKER, { workerData: task });
    this.#worker.on('message', (message: FromExport) => {
      if ('piece' in message) this.#asked?.resolve(message.piece);
      else this.#asked?.reject(new EvenkeelError(message.code, message.message));
    });
    this.#worker.on('error', (error) => this.#asked?.reject(error));
    this.#worker.on('exit', () => this.#asked?.reject(new Error('the thread of an export ended')));
    // An export never keeps a stopping server alive.
    this.#worker.unref();
  }

  /**
   * Gives the next piece, and null at the end. Ask again only after the answer. Fails as
   * `exportBundle` and `openLogs` do.
   */
  next(): Promise<BundlePart | null> {
    this.#asked = Promise.withResolvers();
    this.#post('next');
    return this.#asked.promise;
  }

  close(): void {
    this.#post('close');
  }

  #post(message: ToExport): void {
    this.#worker.postMessage(message);
  }
}
