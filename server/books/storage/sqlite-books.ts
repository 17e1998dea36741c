import { existsSync, statSync } from 'node:fs';
import { Horizon } from '../../../ledger/horizon.ts';
import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { sealIndexOf } from '../../core/books/base.ts';
import type { Books } from '../../core/books/books.ts';
import { corruptBooks, DIFFERS } from '../../core/books/corruption.ts';
import { hasAskedErasure } from '../../core/books/notes.ts';
import type {
  BooksBuild,
  BooksChunk,
  BooksReading,
  BooksState,
  SnapshotForm,
} from '../../core/books/snapshot.ts';
import { dropOtherGenerations, nextGeneration } from '../file/generation.ts';
import { type LastCheck, readLastCheck } from '../file/last-check.ts';
import type { Pages } from '../file/pages.ts';
import { BooksReads } from '../read/books-reads.ts';
import { BooksReader } from '../read/reader.ts';
import { SqliteBuild } from '../snapshot/build.ts';
import { type ReadTask, SqliteReading } from '../snapshot/thread.ts';

/** What the storage thread does for one unit. */
export interface UnitStorage {
  roomForRows(words: number): Uint32Array;
  commit(batch: WriteBatch, done: (error: Error | null) => void): void;
  /** Makes all commits durable. */
  sync(done: (error: Error | null) => void): void;
  scrub: Books['scrub'];
  holdRuns(below: number, done: () => void): void;
  /** Adds the chunk to the next base, or prunes one step. Gives false if there is more to prune. */
  archive(chunk: BooksChunk | null): Promise<boolean>;
  /** Puts another generation of the file in force. No commit may be under way. */
  install(generation: string, done: (error: Error | null) => void): void;
  noteCheck(corruption: string | null): LastCheck;
  /** This is called once for each generation that is corrupt. */
  foundCorrupt(corruption: string): void;
  isLocked(): boolean;
  close(): void;
  /** Resolves when the storage thread has closed the file. */
  readonly closed: Promise<void>;
}

/**
 * Books in SQLite: the storage thread writes them, and this thread reads them over a read-only
 * connection.
 */
export class SqliteBooks extends BooksReads implements Books {
  readonly unit: number;
  readonly file: string;
  /** This changes when the books are replaced or closed. */
  generation = 0;
  /** True while rows behind the horizon wait to be deleted. */
  isArchiving = false;
  /** The epoch of the horizon that the file has, or 0. */
  horizonEpoch = 0;
  archivedIndex = 0;
  /** Nothing is pruned while this is true. */
  holdsRuns = false;
  readonly #clusterId: string;
  /** This is null while the file is too corrupt to be opened. */
  #reader: BooksReader | null = null;
  readonly #storage: UnitStorage;
  /** The snapshot being read. `close` closes it too. */
  #reading: SqliteReading | null = null;
  #build: SqliteBuild | null = null;
  /** The index is kept in memory, because servers ask hundreds of units for it at once. */
  #index = 0;
  #transferCount = 0;
  #erasedIndex = 0;
  #lastCheck: LastCheck | null;
  #state: 'idle' | 'committing' | 'installing' | 'closed' = 'idle';

  /** `open` may find the file too corrupt to be opened. */
  constructor(
    unit: number,
    clusterId: string,
    file: string,
    open: () => BooksReader,
    storage: UnitStorage,
  ) {
    super();
    this.unit = unit;
    this.file = file;
    this.#clusterId = clusterId;
    this.#storage = storage;
    this.#lastCheck = readLastCheck(file);
    if (this.corruption !== null) storage.foundCorrupt(this.corruption);
    this.#open(open);
  }

  #open(open: () => BooksReader): void {
    const isOpen = this.unlessCorrupt(() => {
      this.#reader = open();
      this.#index = this.#reader.index();
      this.#reader.committed(this.#index);
      this.#transferCount = this.#reader.transferCount();
      this.#erasedIndex = this.#reader.notes.erasedIndex();
      this.isArchiving = this.#hasArchived();
      return true;
    });
    if (!isOpen) this.#closeReader();
  }

  #closeReader(): void {
    this.#reader?.close();
    this.#reader = null;
  }

  protected get reader(): BooksReader {
    if (this.#reader === null) throw corruptBooks(this.corruption!);
    return this.#reader;
  }

  /** The file holds this many rows of transfers. */
  get transferCount(): number {
    return this.#transferCount;
  }

  get pages(): Pages {
    return (
      this.unlessCorrupt(() => this.reader.pages()) ?? {
        usedBytes: statSync(this.file, { throwIfNoEntry: false })?.size ?? 0,
        freeBytes: 0,
      }
    );
  }

  get bytes(): number {
    return this.pages.usedBytes;
  }

  /** Resolves after `close`, when the file can be opened again or replaced. */
  get closed(): Promise<void> {
    return this.#storage.closed.then(() => this.#build?.closed).then(() => this.#reading?.closed);
  }

  roomForRows(words: number): Uint32Array {
    return this.#storage.roomForRows(words);
  }

  commit(batch: WriteBatch, done: (error: Error | null) => void): void {
    if (this.#state !== 'idle')
      throw new Error(`the books of unit ${this.unit} are ${this.#state}`);
    this.#state = 'committing';
    const { throughIndex, horizon } = batch;
    const erases = batch.notes.length > 0 && hasAskedErasure(batch.events);
    const transferCount = this.#transferCount + batch.transfers.length / TRANSFER_ROW_WORDS;
    this.#storage.commit(batch, (error) => {
      if (this.#state === 'committing') this.#state = 'idle';
      if (error === null) {
        this.#index = throughIndex;
        this.#reader?.committed(throughIndex);
        this.#transferCount = transferCount;
        this.isArchiving ||= horizon !== undefined && this.#state === 'idle';
        if (horizon !== undefined) this.horizonEpoch = new Horizon(horizon).epoch;
        if (erases) this.#erasedIndex = throughIndex;
      }
      done(error);
    });
  }

  sync(done: (error: Error | null, index: number) => void): void {
    const index = this.index();
    this.#storage.sync((error) => done(error, index));
  }

  get erasedIndex(): number {
    return this.#erasedIndex;
  }

  scrub(done: (error: Error | null, isDone: boolean) => void): void {
    this.#storage.scrub(done);
  }

  /** True if the horizon is newer than the base. */
  get lacksBase(): boolean {
    return this.reading(() => {
      const { horizon, base } = this.reader.archive;
      return horizon !== undefined && new Horizon(horizon).epoch > (base?.horizon.epoch ?? 0);
    });
  }

  /** Takes a chunk of `newBase`. Throws if the books are no longer of that generation. */
  async addToBase(generation: number, chunk: BooksChunk): Promise<void> {
    this.#assertGeneration(generation);
    if (chunk.rows.length > 0) await this.#storage.archive(chunk);
  }

  /**
   * Deletes some more rows, and gives true once none is left. Each step is asked for by this thread,
   * so no read of it sees both a new base and what is deleted behind that.
   */
  async prune(generation: number): Promise<boolean> {
    this.#assertGeneration(generation);
    const isDone = await this.#storage.archive(null);
    this.#assertGeneration(generation);
    if (isDone) this.isArchiving = this.reading(() => this.#hasArchived());
    return isDone;
  }

  #assertGeneration(generation: number): void {
    if (generation !== this.generation) throw new Error('the books were replaced or closed');
  }

  #hasArchived(): boolean {
    const { archive } = this.reader;
    const { horizon, base, isPruned } = archive;
    this.horizonEpoch = horizon === undefined ? 0 : new Horizon(horizon).epoch;
    if (base !== null && isPruned) this.archivedIndex = sealIndexOf(archive.stored(base));
    return this.lacksBase || !isPruned;
  }

  index(): number {
    return this.#index;
  }

  copy(
    have: BooksState | null,
    partRows: number | null,
    form: SnapshotForm = 'rows',
  ): BooksReading {
    this.#reading?.close();
    this.#reading = this.read({ kind: 'read', file: this.file, have, partRows, form });
    return this.#reading;
  }

  holdRuns(below: number, done: () => void = () => {}): void {
    this.holdsRuns = below > 0;
    if (this.#state !== 'closed') this.#storage.holdRuns(below, done);
  }

  /** Each `next` does some steps of `checkBooks`. The caller must close the reading. */
  check(): SqliteReading {
    return this.read({ kind: 'check', file: this.file });
  }

  /** The books in force were last read to their end at this time of the wall clock, or 0. */
  get checkedMs(): number {
    return this.#lastCheck?.endedMs ?? 0;
  }

  get corruption(): string | null {
    return this.#lastCheck?.corruption ?? null;
  }

  notePassed(): void {
    if (this.corruption === null) this.#lastCheck = this.#storage.noteCheck(null);
  }

  noteCorruption(corruption: string): void {
    // The note would land beside the next generation, or beside no file at all.
    if (this.#state === 'installing' || this.#state === 'closed') return;
    if (this.corruption === null) this.#storage.foundCorrupt(corruption);
    else if (!corruption.startsWith(DIFFERS)) return;
    this.#lastCheck = this.#storage.noteCheck(corruption);
  }

  /** Reads in a thread of its own. The caller must close the reading. */
  read(task: ReadTask): SqliteReading {
    const { generation } = this;
    return new SqliteReading(task, (corruption) => {
      if (generation === this.generation) this.noteCorruption(corruption);
    });
  }

  get hasBuild(): boolean {
    return existsSync(nextGeneration(this.file));
  }

  build(from: 'own' | 'nothing'): BooksBuild {
    const file = nextGeneration(this.file);
    this.#build?.pause();
    this.#build = new SqliteBuild({
      task: {
        kind: 'build',
        file,
        unit: this.unit,
        clusterId: this.#clusterId,
        own: from === 'own' ? this.file : null,
      },
      free: this.#build?.closed ?? Promise.resolve(),
      install: (done) => this.#install(file, done),
    });
    return this.#build;
  }

  #install(generation: string, done: (error: Error | null) => void): void {
    if (this.#state !== 'idle')
      throw new Error(`the books of unit ${this.unit} are ${this.#state}`);
    this.#state = 'installing';
    this.generation += 1;
    this.isArchiving = false;
    this.#storage.install(generation, (error) => {
      if (this.#state !== 'installing') return;
      this.#state = 'idle';
      try {
        if (error !== null) throw error;
        this.#closeReader();
        this.#build = null;
        this.#lastCheck = null;
        this.#open(() => new BooksReader(this.file));
        // A check may have begun on the former file meanwhile.
        this.generation += 1;
        dropOtherGenerations(this.file);
      } catch (cause) {
        done(cause as Error);
        return;
      }
      done(null);
    });
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  get isLocked(): boolean {
    return this.#storage.isLocked();
  }

  /**
   * A commit that is under way still completes and calls its `done`, unless the books are locked.
   * `closed` resolves after it.
   */
  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.generation += 1;
    this.isArchiving = false;
    this.#reading?.close();
    this.#build?.pause();
    // The reader must be closed before the writer: whoever closes a file last takes its WAL in, and
    // a reader can't.
    this.#reader?.close();
    this.#storage.close();
  }
}
