import { existsSync } from 'node:fs';
import type { BooksImage, Fold } from '../../../ledger/fold.ts';
import { Horizon } from '../../../ledger/horizon.ts';
import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { sealIndexOf } from '../../core/books/base.ts';
import type {
  AccountTransfersQuery,
  Books,
  HistoryBalances,
  LookUp,
  ScanQuery,
} from '../../core/books/books.ts';
import type {
  BooksBuild,
  BooksChunk,
  BooksReading,
  BooksState,
  CopyForm,
} from '../../core/books/copy.ts';
import {
  hasAskedErasure,
  type ReferencePage,
  type ReferenceQuery,
} from '../../core/books/notes.ts';
import type { LogLine } from '../../core/log-line.ts';
import { SqliteBuild } from '../copy/build.ts';
import { type ReadTask, SqliteReading } from '../copy/thread.ts';
import { dropOtherGenerations, nextGeneration } from '../file/generation.ts';
import { type LastCheck, noteCheck, readLastCheck } from '../file/last-check.ts';
import type { Pages } from '../file/pages.ts';
import { BooksReader } from '../read/reader.ts';

/** What the storage thread does for one unit. */
export interface UnitStorage {
  roomForRows(words: number): Uint32Array;
  commit(fold: Fold, done: (error: Error | null) => void): void;
  /** Makes all commits durable. */
  sync(done: (error: Error | null) => void): void;
  scrub: Books['scrub'];
  holdRuns(below: number, done: () => void): void;
  /** Adds the chunk to the next base, or prunes one step. Gives false if there is more to prune. */
  archive(chunk: BooksChunk | null): Promise<boolean>;
  /** Puts another generation of the file in force. No commit may be under way. */
  install(generation: string, done: (error: Error | null) => void): void;
  readonly log: LogLine;
  isLocked(): boolean;
  close(): void;
  /** Resolves when the storage thread has closed the file. */
  readonly closed: Promise<void>;
}

/**
 * Books in SQLite: the storage thread writes them, and this thread reads them over a read-only
 * connection.
 */
export class SqliteBooks implements Books {
  readonly unit: number;
  /** This changes when the books are replaced or closed. */
  generation = 0;
  /** True while rows behind the horizon wait to be deleted. */
  isArchiving: boolean;
  /** The epoch of the horizon that the file has, or 0. */
  horizonEpoch = 0;
  archivedIndex = 0;
  /** Nothing is pruned while this is true. */
  holdsRuns = false;
  readonly #clusterId: string;
  #reader: BooksReader;
  readonly #storage: UnitStorage;
  /** The snapshot being read. `close` closes it too. */
  #reading: SqliteReading | null = null;
  #build: SqliteBuild | null = null;
  /** The index is kept in memory, because servers ask hundreds of units for it at once. */
  #index: number;
  #transferCount: number;
  #erasedIndex: number;
  #lastCheck: LastCheck | null;
  #state: 'idle' | 'committing' | 'installing' | 'closed' = 'idle';

  constructor(unit: number, clusterId: string, reader: BooksReader, storage: UnitStorage) {
    this.unit = unit;
    this.#clusterId = clusterId;
    this.#reader = reader;
    this.#storage = storage;
    this.#index = reader.index();
    this.#transferCount = reader.transferCount();
    this.#erasedIndex = reader.notes.erasedIndex();
    this.isArchiving = this.#hasArchived();
    this.#lastCheck = readLastCheck(this.file);
  }

  /** The file holds this many rows of transfers. */
  get transferCount(): number {
    return this.#transferCount;
  }

  get pages(): Pages {
    return this.#reader.pages();
  }

  get bytes(): number {
    return this.pages.usedBytes;
  }

  get file(): string {
    return this.#reader.file;
  }

  /** Resolves after `close`, when the file can be opened again or replaced. */
  get closed(): Promise<void> {
    return this.#storage.closed.then(() => this.#build?.closed).then(() => this.#reading?.closed);
  }

  load(): BooksImage {
    return this.#reader.image();
  }

  roomForRows(words: number): Uint32Array {
    return this.#storage.roomForRows(words);
  }

  commit(fold: Fold, done: (error: Error | null) => void): void {
    if (this.#state !== 'idle')
      throw new Error(`the books of unit ${this.unit} are ${this.#state}`);
    this.#state = 'committing';
    const { throughIndex, horizon } = fold;
    const erases = fold.notes.length > 0 && hasAskedErasure(fold.events);
    const transferCount = this.#transferCount + fold.transfers.length / TRANSFER_ROW_WORDS;
    this.#storage.commit(fold, (error) => {
      if (this.#state === 'committing') this.#state = 'idle';
      if (error === null) {
        this.#index = throughIndex;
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
    const { horizon, base } = this.#reader.archive;
    return horizon !== undefined && new Horizon(horizon).epoch > (base?.horizon.epoch ?? 0);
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
    if (isDone) this.isArchiving = this.#hasArchived();
    return isDone;
  }

  #assertGeneration(generation: number): void {
    if (generation !== this.generation) throw new Error('the books were replaced or closed');
  }

  #hasArchived(): boolean {
    const { archive } = this.#reader;
    const { horizon, base, isPruned } = archive;
    this.horizonEpoch = horizon === undefined ? 0 : new Horizon(horizon).epoch;
    if (base !== null && isPruned) this.archivedIndex = sealIndexOf(archive.stored(base));
    return this.lacksBase || !isPruned;
  }

  index(): number {
    return this.#index;
  }

  lookUp(ids: Uint32Array): LookUp[] {
    return this.#reader.lookUp(ids);
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#reader.rowsAt(timestamps);
  }

  accountTransfers(query: AccountTransfersQuery): Uint32Array[] {
    return this.#reader.accountTransfers(query);
  }

  scan(query: ScanQuery): Uint32Array[] {
    return this.#reader.scan(query);
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    return this.#reader.balancesAt(handle, timestamp);
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#reader.requestedAt(timestamps);
  }

  notesAt(keys: Uint32Array): (Uint32Array | null)[] {
    return this.#reader.notes.at(keys);
  }

  notesWithReference(query: ReferenceQuery): ReferencePage {
    return this.#reader.notes.withReference(query);
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    return this.#reader.notes.erasuresAfter(sequence, limit);
  }

  notesBetween(after: number, through: number, limit: number): Uint32Array {
    return this.#reader.notes.between(after, through, limit);
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    return this.#reader.idsAfter(id, limit);
  }

  copy(have: BooksState | null, partRows: number | null, form: CopyForm = 'rows'): BooksReading {
    this.#reading?.close();
    this.#reading = this.#read({ kind: 'read', file: this.file, have, partRows, form });
    return this.#reading;
  }

  holdRuns(below: number, done: () => void = () => {}): void {
    this.holdsRuns = below > 0;
    if (this.#state !== 'closed') this.#storage.holdRuns(below, done);
  }

  /** Each `next` does some steps of `checkBooks`. The caller must close the reading. */
  check(): SqliteReading {
    return this.#read({ kind: 'check', file: this.file });
  }

  /** The books in force were last read to their end at this time of the wall clock, or 0. */
  get checkedMs(): number {
    return this.#lastCheck?.endedMs ?? 0;
  }

  get corruption(): string | null {
    return this.#lastCheck?.corruption ?? null;
  }

  checked(corruption: string | null): void {
    const { unit } = this;
    if (this.corruption !== null) return;
    this.#lastCheck = noteCheck(this.file, corruption);
    if (corruption === null) return;
    const text = `unit ${unit}: the books are corrupt, and are fetched again from another replica: ${corruption}`;
    this.#storage.log('error', text, { unit });
  }

  #read(task: ReadTask): SqliteReading {
    const { generation } = this;
    return new SqliteReading(task, (corruption) => {
      if (generation === this.generation) this.checked(corruption);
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
        const { file } = this.#reader;
        this.#reader.close();
        this.#reader = new BooksReader(file);
        this.#index = this.#reader.index();
        this.#transferCount = this.#reader.transferCount();
        this.#erasedIndex = this.#reader.notes.erasedIndex();
        this.isArchiving = this.#hasArchived();
        this.#build = null;
        this.#lastCheck = null;
        // A check may have begun on the former file meanwhile.
        this.generation += 1;
        dropOtherGenerations(file);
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
    this.#reader.close();
    this.#storage.close();
  }
}
