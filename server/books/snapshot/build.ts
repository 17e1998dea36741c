import { statSync } from 'node:fs';
import type { BooksBuild, BooksChunk, BooksState } from '../../core/books/snapshot.ts';
import { removeGeneration } from '../file/generation.ts';
import type { SnapshotTask, ToSnapshot } from './messages.ts';
import { SnapshotThread } from './thread.ts';

type OnStored = (error: Error | null, has: BooksState | null) => void;

export interface BuildPlan {
  readonly task: SnapshotTask & { readonly kind: 'build' };
  /**
   * Resolves when the previous attempt to receive a snapshot has closed the target file, so that
   * this attempt may open it.
   */
  readonly free: Promise<void>;
  /** Makes the finished snapshot file the unit's current file. */
  install(done: (error: Error | null) => void): void;
}

/**
 * Writes a received snapshot into a new SQLite file (generation) for the unit, in a worker thread.
 */
export class SqliteBuild implements BooksBuild {
  /**
   * Estimated size of the new file. Chunks are counted as they arrive, because SQLite keeps new
   * pages in memory for a while.
   */
  bytes = 0;
  readonly #plan: BuildPlan;
  /** The worker thread that writes the file, or null before `open`. */
  #thread: SnapshotThread | null = null;
  #isOver = false;
  /** After `pause` or `abandon`, resolves once no thread has the file open. */
  closed: Promise<void>;

  constructor(plan: BuildPlan) {
    this.#plan = plan;
    this.closed = plan.free;
  }

  open(done: OnStored): void {
    void this.#plan.free.then(() => {
      if (this.#isOver) return;
      this.#thread = new SnapshotThread(this.#plan.task);
      this.#requestStored({ kind: 'open' }, done);
    });
  }

  add(chunk: BooksChunk, done: (error: Error | null) => void): void {
    const { table, rows } = chunk;
    this.bytes += rows.byteLength;
    // Only a whole buffer can be transferred to the thread, so copy a partial view first.
    const whole = rows.byteLength === rows.buffer.byteLength ? rows : rows.slice();
    const buffer = whole.buffer as ArrayBuffer;
    this.#open.send({ kind: 'add', chunk: { table, rows: whole } }, (error) => done(error), [
      buffer,
    ]);
  }

  keep(state: BooksState, done: OnStored): void {
    this.#requestStored({ kind: 'keep', state }, done);
  }

  finish(state: BooksState, done: (error: Error | null) => void): void {
    this.#open.send({ kind: 'finish', state }, (error) => done(error));
  }

  install(done: (error: Error | null) => void): void {
    this.pause();
    void this.closed.then(() => this.#plan.install(done));
  }

  pause(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#thread !== null) this.closed = this.#thread.close();
  }

  abandon(): void {
    if (this.#isOver) return;
    this.pause();
    const { file } = this.#plan.task;
    this.closed = this.closed.then(() => removeGeneration(file));
  }

  get #open(): SnapshotThread {
    if (this.#thread === null) throw new Error(`${this.#plan.task.file} is not open`);
    return this.#thread;
  }

  /**
   * Sends a request to the worker thread, whose reply says which rows the snapshot file has stored
   * so far. Also updates `bytes`.
   */
  #requestStored(message: ToSnapshot, done: OnStored): void {
    this.#open.send(message, (error, { has = null }) => {
      this.bytes = statSync(this.#plan.task.file, { throwIfNoEntry: false })?.size ?? 0;
      done(error, has);
    });
  }
}
