import { Worker } from 'node:worker_threads';
import type { Database } from 'better-sqlite3';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { STORAGE_WORKER } from '../../../package/files.ts';
import { corruptBooks } from '../../core/books/corruption.ts';
import type { BooksChunk } from '../../core/books/snapshot.ts';
import { writeBackBytes } from '../../core/books/write-batch.ts';
import type { LogLine } from '../../core/log-line.ts';
import {
  assertWritable,
  booksFile,
  lockToWrite,
  openingError,
  prepareFile,
} from '../file/connection.ts';
import { isCorruption } from '../file/corruption.ts';
import { dropOtherGenerations, removeAllGenerations } from '../file/generation.ts';
import { readLastCheck, recordCheck } from '../file/last-check.ts';
import { recoverWal } from '../file/leftover-wal.ts';
import { BooksReader } from '../read/reader.ts';
import type { FeedEnd } from './commit-feed.ts';
import type { FromStorage, StorageTask, ToStorage } from './messages.ts';
import { SharedRows } from './shared-rows.ts';
import { SqliteBooks } from './sqlite-books.ts';
import type { Throttle } from './throttle.ts';

type Done = (error: Error | null, isPostponed?: true) => void;

interface Outstanding {
  readonly unit: number;
  readonly bytes: number;
  readonly done: Done;
  /** Called instead of `done` if the unit is closed before the reply arrives. */
  readonly dropped?: (() => void) | undefined;
}

interface OpenUnit {
  readonly books: SqliteBooks;
  /**
   * Releases the file's single-writer lock. The storage thread must have closed the file, or be
   * dead.
   */
  readonly release: () => void;
  /** The error after which the file can't be written any more, or null. */
  failure: Error | null;
  /**
   * Non-null while another program has locked the unit's SQLite file, or the disk is full. If that
   * lasts a second, `timer` logs a warning and sets `isLogged`.
   */
  lock: { readonly timer: NodeJS.Timeout; isLogged: boolean } | null;
}

export interface StorageThreadOptions {
  readonly log?: LogLine;
  /**
   * SQLite files whose leftover WAL was already recovered at startup. Opening them skips that step,
   * so it doesn't matter if another program has locked them since.
   */
  readonly recovered?: ReadonlySet<string>;
  /**
   * SQLite files of an older format that could not be converted at startup because they are
   * corrupt, each with a description of its problem.
   */
  readonly unconverted?: ReadonlyMap<string, string>;
  /** The channel through which committed rows are passed to the audit thread, or null for none. */
  readonly feed?: FeedEnd | null;
  /** The worker script. Tests substitute one that dies. */
  readonly script?: URL;
  /** Slows down commits, for tests of slow disks (`makeThrottle`). */
  readonly throttle?: Throttle | null;
}

/**
 * Time after which another program's lock on a unit's file is logged, and keeps the server from
 * leading that unit.
 */
const LOCK_MS = 1_000;

/**
 * The main thread's handle on the storage thread, the single worker that writes the SQLite files of
 * all of a server's units.
 */
export class StorageThread {
  /** Number of times that a unit's file was found corrupt since startup. */
  corruptions = 0;
  readonly #worker: Worker;
  readonly #outstanding = new Map<number, Outstanding>();
  readonly #units = new Map<number, OpenUnit>();
  readonly #rows = new SharedRows();
  readonly #exited: Promise<void>;
  #lastId = 0;
  #pendingBytes = 0;
  #commits = 0;
  #committedBytes = 0;
  #state: 'running' | 'closing' | 'dead' = 'running';
  #death: Error | null = null;
  readonly #log: LogLine;
  /** Files whose WAL was recovered at startup. Each is removed when it is opened or deleted. */
  readonly #recovered: Set<string>;
  readonly #unconverted: Map<string, string>;

  constructor({
    log = () => {},
    recovered = new Set(),
    unconverted = new Map(),
    feed = null,
    script = STORAGE_WORKER,
    throttle = null,
  }: StorageThreadOptions = {}) {
    this.#log = log;
    this.#recovered = new Set(recovered);
    this.#unconverted = new Map(unconverted);
    this.#worker = new Worker(script, {
      name: 'books',
      workerData: { throttle, feed } satisfies StorageTask,
      transferList: feed === null ? [] : [feed.port],
    });
    this.#worker.on('message', (message: FromStorage) => this.#receive(message));
    this.#worker.on('messageerror', (error) => this.#die(`died: ${error.message}`, error));
    this.#worker.on('error', (error) => this.#die(`died: ${(error as Error).message}`, error));
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', (code) => {
        this.#die(this.#state === 'closing' ? 'is closed' : `died: exit code ${code}`);
        resolve();
      });
    });
  }

  get books(): SqliteBooks[] {
    return [...this.#units.values()].map(({ books }) => books);
  }

  /** The number of commits submitted since startup, and their total size. */
  get work(): { readonly commits: number; readonly committedBytes: number } {
    return { commits: this.#commits, committedBytes: this.#committedBytes };
  }

  /**
   * Number of requests (commits, syncs and others) of all units that the storage thread has not
   * answered yet.
   */
  get pendingBatches(): number {
    return this.#outstanding.size;
  }

  /** Bytes of memory held by unfinished commits. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Opens `unit-<n>.sqlite`, and creates it if it is missing. Throws if the file has another
   * writer, or belongs to another unit, cluster or format. It blocks for a few syncs, and for
   * SQLite's recovery after a crash.
   */
  open(unit: number, folder: string, clusterId: string): SqliteBooks {
    if (this.#state !== 'running') throw this.#death ?? new Error('the storage thread is closing');
    const file = booksFile(folder, unit);
    let lock: Database | null = null;
    try {
      const held = lockToWrite(file);
      lock = held;
      const problem = this.#prepare(file, unit, clusterId);
      const open = (): BooksReader => {
        if (problem !== null) throw corruptBooks(problem);
        return new BooksReader(file);
      };
      const closed = Promise.withResolvers<void>();
      const release = (): void => {
        held.close();
        closed.resolve();
      };
      dropOtherGenerations(file);
      const books = new SqliteBooks(unit, clusterId, file, open, {
        recordCheck: (corruption) => recordCheck(file, corruption),
        allocateRows: (words) => this.#rows.take(words),
        commit: (batch, done) => this.#commit(unit, batch, done),
        sync: (done) => this.#sync(unit, file, done),
        scrub: (done) => this.#scrub(unit, done),
        holdRuns: (below, done) => this.#holdRuns(unit, below, done),
        archive: (chunk) => this.#archive(unit, chunk),
        install: (generation, done) => this.#install(unit, file, generation, done),
        foundCorrupt: (corruption) => this.#foundCorrupt(unit, corruption),
        isLocked: () => this.#units.get(unit)?.lock?.isLogged === true,
        close: () => this.#post({ kind: 'close', unit }),
        closed: closed.promise,
      });
      // A new file has nothing to check.
      if (books.index() === 0) books.recordPassed();
      this.#units.set(unit, { books, release, failure: null, lock: null });
      if (problem === null) this.#post({ kind: 'open', unit, file });
      return books;
    } catch (error) {
      lock?.close();
      throw openingError(file, error);
    }
  }

  /**
   * Recovers the file's WAL, and creates the file if it is missing. Returns null if it is ready to
   * open, or else a description of its corruption.
   */
  #prepare(file: string, unit: number, clusterId: string): string | null {
    assertWritable(file);
    const unconverted = this.#unconverted.get(file);
    if (this.#unconverted.delete(file)) return unconverted!;
    try {
      if (!this.#recovered.delete(file)) recoverWal(file);
      // A check marker next to a new file means that the previous file was lost.
      if (prepareFile(file, unit, clusterId) && readLastCheck(file) !== null) {
        this.corruptions += 1;
        this.#log('error', `unit ${unit}: the books are corrupt: ${file} was empty or missing`, {
          unit,
        });
      }
      return null;
    } catch (error) {
      if (!isCorruption(error as Error)) throw error;
      return (openingError(file, error) as Error).message;
    }
  }

  #foundCorrupt(unit: number, corruption: string): void {
    this.corruptions += 1;
    const text = `unit ${unit}: the books are corrupt, and are fetched again from another replica: ${corruption}`;
    this.#log('error', text, { unit });
  }

  /**
   * Deletes all of a unit's SQLite files. If the unit was open, the caller must have begun to close
   * it.
   */
  async remove(unit: number, folder: string): Promise<void> {
    await this.#units.get(unit)?.books.closed;
    this.#recovered.delete(booksFile(folder, unit));
    this.#unconverted.delete(booksFile(folder, unit));
    await removeAllGenerations(booksFile(folder, unit));
  }

  /**
   * Closes all files, waits for commits in progress, and stops the thread. It doesn't wait for
   * commits blocked by another program's lock, because the Raft log has their entries.
   */
  async close(): Promise<void> {
    if (this.#state === 'running') {
      this.#state = 'closing';
      const all = this.books;
      for (const books of all) books.close();
      await Promise.all(all.map((books) => books.closed));
      await this.#worker.terminate();
    }
    await this.#exited;
  }

  #commit(unit: number, batch: WriteBatch, done: Done): void {
    const bytes = writeBackBytes(batch);
    this.#commits += 1;
    this.#committedBytes += bytes;
    const id = this.#begin(unit, bytes, done);
    if (id !== null) this.#post({ kind: 'commit', id, unit, batch });
  }

  #sync(unit: number, file: string, done: Done): void {
    const id = this.#begin(unit, 0, done);
    if (id !== null) this.#post({ kind: 'sync', id, unit, file });
  }

  #scrub(unit: number, done: (error: Error | null, isDone: boolean) => void): void {
    const id = this.#begin(unit, 0, (error, isPostponed) => done(error, !error && !isPostponed));
    if (id !== null) this.#post({ kind: 'scrub', id, unit });
  }

  #holdRuns(unit: number, below: number, done: () => void): void {
    const id = this.#begin(unit, 0, done);
    if (id !== null) this.#post({ kind: 'hold', id, unit, below });
  }

  #archive(unit: number, chunk: BooksChunk | null): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const done: Done = (error, isMore) => (error ? reject(error) : resolve(!isMore));
      const id = this.#begin(unit, 0, done, () => resolve(false));
      if (id !== null) this.#post({ kind: 'archive', id, unit, chunk });
    });
  }

  #install(unit: number, file: string, generation: string, done: Done): void {
    const id = this.#begin(unit, 0, done);
    if (id !== null) this.#post({ kind: 'install', id, unit, file, generation });
  }

  /**
   * Registers a request to the storage thread, and returns its id. If the unit or the thread has
   * failed, it passes the error to `done` and returns null.
   */
  #begin(unit: number, bytes: number, done: Done, dropped?: () => void): number | null {
    const failure = this.#death ?? this.#units.get(unit)?.failure ?? null;
    if (failure !== null) {
      process.nextTick(done, failure);
      return null;
    }
    const id = ++this.#lastId;
    this.#outstanding.set(id, { unit, bytes, done, dropped });
    this.#pendingBytes += bytes;
    return id;
  }

  #receive(message: FromStorage): void {
    switch (message.kind) {
      case 'done':
        this.#finish(message);
        break;
      case 'postponed': {
        const { done } = this.#outstanding.get(message.id)!;
        this.#outstanding.delete(message.id);
        done(message.error === undefined ? null : new Error(message.error), true);
        break;
      }
      case 'failed':
        this.#fail(message.unit, message.error);
        break;
      case 'corrupt':
        this.#units.get(message.unit)?.books.recordCorruption(message.error);
        break;
      case 'locked':
      case 'full':
        this.#writesBlocked(message.unit, message.kind);
        break;
      case 'unlocked':
        this.#writesResumed(message.unit);
        break;
      case 'closed':
        this.#closed(message.unit);
        break;
    }
  }

  #writesBlocked(unit: number, cause: 'locked' | 'full'): void {
    const open = this.#units.get(unit);
    if (open === undefined) return;
    const { file } = open.books;
    const timer = setTimeout(() => {
      if (open.lock !== null) open.lock.isLogged = true;
      const text =
        cause === 'full'
          ? `the disk of ${file} is full, so the books of unit ${unit} wait; free some space`
          : `another program has locked ${file}, so the books of unit ${unit} wait; end that program's transaction`;
      this.#log('warn', text, { unit });
    }, LOCK_MS);
    open.lock = { timer: timer.unref(), isLogged: false };
  }

  #writesResumed(unit: number): void {
    const open = this.#units.get(unit);
    if (open === undefined || open.lock === null) return;
    clearTimeout(open.lock.timer);
    if (open.lock.isLogged)
      this.#log('info', `the books of unit ${unit} are being written again`, { unit });
    open.lock = null;
  }

  /**
   * Cleans up after the storage thread has closed a unit's file. Commits still blocked by another
   * program's lock are dropped without a reply.
   */
  #closed(unit: number): void {
    clearTimeout(this.#units.get(unit)?.lock?.timer);
    this.#units.get(unit)?.release();
    this.#units.delete(unit);
    for (const [id, waiting] of this.#outstanding) {
      if (waiting.unit !== unit) continue;
      this.#outstanding.delete(id);
      this.#pendingBytes -= waiting.bytes;
      waiting.dropped?.();
    }
  }

  #finish({ id, error, isCorrupt }: FromStorage & { kind: 'done' }): void {
    const commit = this.#outstanding.get(id);
    if (commit === undefined) throw new Error(`the storage thread answered commit ${id} twice`);
    this.#outstanding.delete(id);
    this.#pendingBytes -= commit.bytes;
    if (error === null || isCorrupt) {
      commit.done(error === null ? null : corruptBooks(error));
      return;
    }
    this.#fail(commit.unit, error);
    commit.done(this.#units.get(commit.unit)?.failure ?? new Error(error));
  }

  /**
   * Marks a unit's file as unwritable for good, because any later commit would follow a missing
   * one. Only the first error is kept.
   */
  #fail(unit: number, text: string): void {
    const open = this.#units.get(unit);
    if (open === undefined || open.failure !== null) return;
    open.failure = new Error(`${open.books.file}: the books can't be written: ${text}`);
  }

  #die(text: string, cause?: unknown): void {
    if (this.#state === 'dead') return;
    this.#state = 'dead';
    this.#death = new Error(`the storage thread ${text}`, { cause });
    const commits = [...this.#outstanding.values()];
    this.#outstanding.clear();
    this.#pendingBytes = 0;
    for (const { release } of this.#units.values()) release();
    for (const { done } of commits) done(this.#death);
  }

  #post(message: ToStorage): void {
    if (this.#state !== 'dead') this.#worker.postMessage(message);
  }
}
