import { Worker } from 'node:worker_threads';
import { SNAPSHOT_WORKER } from '../../../package/files.ts';
import type { BooksChunk, SnapshotCursor, SnapshotOffer } from '../../core/books/snapshot.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { FromSnapshot, SnapshotTask, ToSnapshot } from './messages.ts';

type OnReply = (error: EvenkeelError | null, reply: FromSnapshot) => void;

/**
 * Request-reply wrapper around the worker thread for one snapshot task. Each task has its own
 * thread, so that neither client requests nor other units' commits wait for it.
 */
export class SnapshotThread {
  readonly #worker: Worker;
  readonly #waiting: ((reply: FromSnapshot) => void)[] = [];
  #failure: FromSnapshot | null = null;
  #closed = false;
  readonly #exited: Promise<void>;

  constructor(task: SnapshotTask) {
    this.#worker = new Worker(SNAPSHOT_WORKER, { workerData: task });
    this.#worker.on('message', (reply: FromSnapshot) => this.#waiting.shift()?.(reply));
    this.#worker.on('error', (error) => this.#fail(String(error)));
    this.#worker.on('messageerror', (error) => this.#fail(String(error)));
    this.#worker.on('exit', (code) => this.#fail(`its thread ended with code ${code}`));
    this.#exited = new Promise((resolve) => this.#worker.on('exit', () => resolve()));
  }

  send(message: ToSnapshot, done: OnReply, transfer: ArrayBuffer[] = []): void {
    if (this.#closed) throw new Error('this snapshot is closed');
    const onReply = ({ error, ...reply }: FromSnapshot): void =>
      done(error ? new EvenkeelError(error.code, error.message) : null, reply);
    if (this.#failure !== null) {
      const failure = this.#failure;
      process.nextTick(() => {
        if (!this.#closed) onReply(failure);
      });
      return;
    }
    this.#waiting.push(onReply);
    this.#worker.postMessage(message, transfer);
  }

  /**
   * Stops the thread, and drops all pending callbacks. Resolves once the thread has exited. It
   * exits by itself between two steps, because terminating it within one can abort the process.
   */
  close(): Promise<void> {
    if (!this.#closed) this.#worker.postMessage('close');
    this.#closed = true;
    this.#waiting.length = 0;
    return this.#exited;
  }

  #fail(text: string): void {
    this.#failure ??= {
      error: { code: 'copy_failed', message: `the snapshot transfer failed: ${text}` },
    };
    for (const onReply of this.#waiting.splice(0)) onReply(this.#failure);
  }
}

export type ReadTask = Exclude<SnapshotTask, { readonly kind: 'build' }>;

/**
 * Reads chunks from a unit's SQLite file in a worker thread: for a snapshot, a corruption check, or
 * the summary that replaces archived rows.
 */
export class SqliteCursor implements SnapshotCursor {
  readonly #thread: SnapshotThread;
  readonly #onCorrupt: (corruption: string) => void;
  /** After `close`, resolves once the worker thread has exited. */
  closed = Promise.resolve();

  constructor(task: ReadTask, onCorrupt: (corruption: string) => void = () => {}) {
    this.#thread = new SnapshotThread(task);
    this.#onCorrupt = onCorrupt;
  }

  open(done: (error: Error | null, offer: SnapshotOffer | null) => void): void {
    this.#send({ kind: 'open' }, (error, { offer = null }) => done(error, offer));
  }

  next(done: (error: Error | null, chunk: BooksChunk | null) => void): void {
    this.#send({ kind: 'next' }, (error, { chunk = null }) => done(error, chunk));
  }

  close(): void {
    this.closed = this.#thread.close();
  }

  #send(message: ToSnapshot, done: OnReply): void {
    this.#thread.send(message, (error, reply) => {
      if (error?.code === 'books_rotten') this.#onCorrupt(error.message);
      done(error, reply);
    });
  }
}
