import { existsSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { openToBuild } from '../../server/books/file/connection.ts';
import { isCorruption } from '../../server/books/file/corruption.ts';
import { removeGeneration } from '../../server/books/file/generation.ts';
import type { WriteSizes } from '../../server/books/runs/sizes.ts';
import type { SnapshotReader } from '../../server/books/snapshot/reader.ts';
import { SnapshotWriter } from '../../server/books/snapshot/writer.ts';
import type {
  BooksBuild,
  BooksChunk,
  BooksState,
  SnapshotCursor,
  SnapshotOffer,
} from '../../server/core/books/snapshot.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { BooksFolder } from './folder.ts';
import { CLUSTER } from './tables.ts';

/**
 * Queues a write of `bytes` on the simulated storage thread, and calls `complete` when its
 * simulated duration has passed.
 */
export type ScheduleCommit = (bytes: number, complete: () => void) => void;

/**
 * Handles an error that indicates corruption: returns the error to report to the server, or throws
 * to fail the run.
 */
type OnCorrupt = (error: Error) => Error;
type Done<T> = (error: Error | null, result: T | null) => void;

/**
 * Replaces the worker thread of a snapshot transfer. Each step runs later in simulated time, unless
 * the thread is closed by then.
 */
class SimulatedThread {
  isClosed = false;
  readonly #folder: BooksFolder;
  readonly #schedule: ScheduleCommit;
  protected readonly onCorrupt: OnCorrupt;

  constructor(folder: BooksFolder, schedule: ScheduleCommit, onCorrupt: OnCorrupt) {
    this.onCorrupt = onCorrupt;
    this.#folder = folder;
    this.#schedule = schedule;
    folder.open.add(this);
  }

  close(): void {
    this.isClosed = true;
    this.#folder.open.delete(this);
  }

  protected later<T>(bytes: number, done: Done<T>, step: () => T | null): void {
    if (this.isClosed) throw new Error('this snapshot is closed');
    this.#schedule(bytes, () => {
      if (!this.isClosed) done(...runStep(step, this.onCorrupt));
    });
  }
}

/**
 * Runs a step of a snapshot transfer, and returns its error or result. Unexpected errors are thrown
 * and fail the run: a server would retry the snapshot, and so hide the bug. The simulator's files
 * fail only if they were damaged.
 */
function runStep<T>(step: () => T | null, onCorrupt: OnCorrupt): [Error | null, T | null] {
  try {
    return [null, step()];
  } catch (error) {
    if (isCorruption(error as Error)) return [onCorrupt(error as Error), null];
    if (error instanceof EvenkeelError) return [error, null];
    throw error;
  }
}

/** The sending side of a snapshot transfer: reads a replica's books chunk by chunk. */
export class SimulatedSnapshot extends SimulatedThread implements SnapshotCursor {
  readonly #open: () => SnapshotReader;
  #reader: SnapshotReader | null = null;
  #chunks: Generator<BooksChunk, undefined> | null = null;

  constructor(
    folder: BooksFolder,
    schedule: ScheduleCommit,
    open: () => SnapshotReader,
    onCorrupt: OnCorrupt,
  ) {
    super(folder, schedule, onCorrupt);
    this.#open = open;
  }

  open(done: Done<SnapshotOffer>): void {
    this.later(0, done, () => {
      this.#reader = this.#open();
      this.#chunks = this.#reader.chunks();
      return this.#reader.offer;
    });
  }

  /**
   * Delivers the next chunk, or null at the end. The chunk is read at once, because its size
   * determines the simulated delay.
   */
  next(done: Done<BooksChunk>): void {
    const [error, chunk] = runStep(() => this.#chunks!.next().value ?? null, this.onCorrupt);
    const deliver = () => done(error, chunk);
    this.later(chunk?.rows.byteLength ?? 0, deliver, () => null);
  }

  override close(): void {
    super.close();
    this.#chunks?.return(undefined);
    this.#reader?.close();
  }
}

export interface SimulatedBuildOptions {
  readonly unit: number;
  readonly file: string;
  readonly sizes: WriteSizes | undefined;
  readonly onCorrupt: OnCorrupt;
  /**
   * Creates the initial file of a new build: empty books, or a copy of the replica's current ones.
   */
  begin(): void;
  install(done: (error: Error | null) => void): void;
}

/** The receiving side of a snapshot transfer: builds new books from chunks, and installs them. */
export class SimulatedBuild extends SimulatedThread implements BooksBuild {
  /**
   * Bytes of rows received so far. Used in place of the file size, which would make runs depend on
   * the version of SQLite.
   */
  bytes = 0;
  readonly #options: SimulatedBuildOptions;
  #database: Database | null = null;
  #writer: SnapshotWriter | null = null;

  constructor(folder: BooksFolder, schedule: ScheduleCommit, options: SimulatedBuildOptions) {
    super(folder, schedule, options.onCorrupt);
    this.#options = options;
  }

  open(done: Done<BooksState>): void {
    const { file, unit, sizes } = this.#options;
    this.later(0, done, () => {
      if (!existsSync(file)) this.#options.begin();
      this.#database = openToBuild(file);
      this.#writer = new SnapshotWriter(file, unit, CLUSTER, this.#database, sizes);
      return this.#writer.has;
    });
  }

  add(chunk: BooksChunk, done: Done<void>): void {
    this.bytes += chunk.rows.byteLength;
    this.later(chunk.rows.byteLength, done, () => this.#writer!.add(chunk));
  }

  keep(state: BooksState, done: Done<BooksState>): void {
    this.later(0, done, () => this.#writer!.keep(state));
  }

  finish(state: BooksState, done: Done<void>): void {
    this.later(0, done, () => this.#writer!.finish(state));
  }

  install(done: (error: Error | null) => void): void {
    this.close();
    this.#options.install(done);
  }

  pause(): void {
    this.close();
  }

  abandon(): void {
    if (this.isClosed) return;
    this.close();
    removeGeneration(this.#options.file);
  }

  override close(): void {
    super.close();
    this.#database?.close();
  }
}
