import type { AuditSource } from '../../ledger/audit/source.ts';
import type { BooksImage, Fold } from '../../ledger/fold.ts';
import { sealIndexOf } from '../../server/core/books/base.ts';
import type {
  AccountTransfersQuery,
  Books,
  HistoryBalances,
  LookUp,
  ScanQuery,
} from '../../server/core/books/books.ts';
import type { BooksBuild, BooksReading, BooksState } from '../../server/core/books/copy.ts';
import { foldBytes } from '../../server/core/books/fold.ts';
import type { ReferencePage, ReferenceQuery } from '../../server/core/books/notes.ts';
import { archiveStep } from './archive.ts';
import { type KeptRows, SimulatedBuild, SimulatedReading } from './copies.ts';
import { type Change, SyncedTables } from './synced.ts';
import { BooksTables } from './tables.ts';

type Done = (error: Error | null) => void;

/** A simulated storage thread calls `complete` once it has written `bytes` durably. */
export type ScheduleCommit = (bytes: number, complete: () => void) => void;

/**
 * The books keep the contract of the SQLite books, and their crashes, in memory. The object is the
 * disk too: it outlives the server, whose successor opens it again.
 */
export class SimulatedBooks implements Books {
  readonly #unit: number;
  readonly #schedule: ScheduleCommit;
  #tables: BooksTables;
  /** Null means that a power cut takes back no commit that was done. */
  readonly #synced: SyncedTables | null;
  /** A build that is not in force has kept these rows. */
  #kept: KeptRows | null = null;
  #failSyncs = 0;
  /**
   * The server is told that its books are locked, while the schedule says how long commits take.
   */
  isLocked = false;
  /** The storage thread is at a commit, or at the switch to another generation. */
  #inFlight: { readonly write: () => void; readonly done: Done } | null = null;
  /** Processes are counted, since copies end with theirs. */
  #process = 0;
  #failure: Error | null = null;
  #closed = false;

  /**
   * With `forgets` a power cut takes back what was not synced, as the contract allows. Each fold is
   * done twice then.
   */
  constructor(unit: number, schedule: ScheduleCommit, forgets = false) {
    this.#unit = unit;
    this.#schedule = schedule;
    this.#tables = new BooksTables(unit);
    this.#synced = forgets ? new SyncedTables(unit) : null;
  }

  /**
   * An earlier process may have failed to sync what it has committed, so that is brought to the
   * disk anew.
   */
  load(): BooksImage {
    this.#synced?.rewritten();
    return this.#tables.image();
  }

  /** The memory is as dirty as that of real books may be. */
  roomForRows(words: number): Uint32Array {
    return new Uint32Array(words).fill(0xdead_beef);
  }

  /** The fold's buffers are taken away at once, so that a later use of them shows. */
  commit(fold: Fold, done: Done): void {
    if (this.#closed) throw new Error(`the books of unit ${this.#unit} are closed`);
    if (this.#inFlight !== null) throw new Error(`the books of unit ${this.#unit} are committing`);
    const bytes = foldBytes(fold);
    const own = takeOver(fold);
    const change: Change = (tables) => {
      tables.fold(own);
      return tables;
    };
    this.#later(bytes, () => this.#change(change), done);
  }

  /** Checks and the backup read these. */
  get tables(): BooksTables {
    return this.#tables;
  }

  /** True until all behind the horizon is deleted. */
  get isArchiving(): boolean {
    const { lacksBase, stepsLeft } = this.#tables.archive;
    return lacksBase || stepsLeft > 0;
  }

  /** Does one step of that, which is a commit of its own. */
  archive(): void {
    if (!this.#closed) this.#change(archiveStep);
  }

  #change(change: Change): void {
    this.#tables = change(this.#tables);
    this.#synced?.committed(this.#tables.index, change);
  }

  copy(have: BooksState | null, partRows: number | null): BooksReading {
    return new SimulatedReading(this.#tables, have, partRows, this.#copying());
  }

  get hasBuild(): boolean {
    return this.#kept !== null;
  }

  build(from: 'own' | 'nothing'): BooksBuild {
    return new SimulatedBuild({
      unit: this.#unit,
      from: this.#kept ?? (from === 'own' ? this.#tables : null),
      schedule: this.#copying(),
      keep: (rows) => {
        this.#kept = rows;
      },
      install: (tables, done) => {
        if (this.#inFlight !== null)
          throw new Error(`the books of unit ${this.#unit} are committing`);
        const write = () => {
          this.#tables = tables;
          this.#synced?.replaced(tables);
          this.#kept = null;
        };
        this.#later(0, write, done);
      },
    });
  }

  /** A copy does its work later, unless the process has died by then. */
  #copying(): ScheduleCommit {
    const process = this.#process;
    return (bytes, complete) =>
      this.#schedule(bytes, () => {
        if (process === this.#process) complete();
      });
  }

  #later(bytes: number, write: () => void, done: Done): void {
    const work = { write, done };
    this.#inFlight = work;
    this.#schedule(bytes, () => {
      // After a crash the storage thread is another one, and this work is settled.
      if (this.#inFlight !== work) return;
      this.#inFlight = null;
      this.#write(work.write);
      done(this.#failure);
    });
  }

  sync(done: (error: Error | null, index: number) => void): void {
    const { index } = this.#tables;
    this.#copying()(0, () => {
      if (this.#failSyncs > 0) {
        this.#failSyncs -= 1;
        this.#synced?.failSync();
        done(new Error(`unit ${this.#unit}: EIO: simulated`), index);
        return;
      }
      this.#synced?.synced(index);
      done(null, index);
    });
  }

  /**
   * The next `count` syncs fail. What they covered still reads back, but no later sync makes it
   * durable, as on Linux.
   */
  failSyncs(count: number): void {
    this.#failSyncs = count;
  }

  get erasedIndex(): number {
    return this.#tables.erasedIndex;
  }

  get archivedIndex(): number {
    const { stored, stepsLeft } = this.#tables.archive;
    return stored === null || stepsLeft > 0 ? 0 : sealIndexOf(stored);
  }

  /** What a power cut would bring back is overwritten once the erasure is durable. */
  scrub(done: (error: Error | null, isDone: boolean) => void): void {
    this.sync((error) => done(error, error === null));
  }

  index(): number {
    return this.#tables.index;
  }

  lookUp(ids: Uint32Array): LookUp[] {
    return this.#tables.lookUp(ids);
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#tables.rowsAt(timestamps);
  }

  accountTransfers(query: AccountTransfersQuery): Uint32Array[] {
    return this.#tables.accountTransfers(query);
  }

  scan(query: ScanQuery): Uint32Array[] {
    return this.#tables.scan(query);
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    return this.#tables.balancesAt(handle, timestamp);
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#tables.requestedAt(timestamps);
  }

  notesAt(keys: Uint32Array): (Uint32Array | null)[] {
    return this.#tables.notes.at(keys);
  }

  notesWithReference(query: ReferenceQuery): ReferencePage {
    return this.#tables.notes.withReference(query);
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    return this.#tables.erasuresAfter(sequence, limit);
  }

  notesBetween(after: number, through: number, limit: number): Uint32Array {
    return this.#tables.notes.between(after, through, limit);
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    return this.#tables.idsAfter(id, limit);
  }

  /** The audit log has a reader of its own. */
  get audit(): AuditSource {
    return { read: (after, limit) => this.#tables.readAudit(after, limit) };
  }

  get isCommitting(): boolean {
    return this.#inFlight !== null;
  }

  /** A commit that is under way still completes. */
  close(): void {
    this.#closed = true;
  }

  /** The process died alone, so what it had committed reads back. A commit under way is lost. */
  kill(): void {
    this.#inFlight = null;
    this.#process += 1;
    this.reopen();
  }

  /**
   * The power went. A commit under way is lost, and with it what was not synced, or all of that is
   * durable though nobody was told. Its `done` never comes. Then the books can be opened again.
   */
  crash(inFlight: 'lost' | 'kept' = 'lost'): void {
    const work = this.#inFlight;
    this.#inFlight = null;
    this.#process += 1;
    if (inFlight === 'lost' && this.#synced !== null) this.#tables = this.#synced.left();
    if (work !== null && inFlight === 'kept') this.#write(work.write);
    this.reopen();
  }

  /** The next server opens the books after close() and the last `done`. */
  reopen(): void {
    if (this.#inFlight !== null) throw new Error(`unit ${this.#unit} still has a commit under way`);
    this.#failure = null;
    this.#closed = false;
  }

  /** The first failure stays, since what comes after it would follow on nothing. */
  #write(write: () => void): void {
    try {
      if (this.#failure === null) write();
    } catch (error) {
      this.#failure = error as Error;
    }
  }
}

function takeOver(fold: Fold): Fold {
  const buffers = new Map<ArrayBuffer, ArrayBuffer>();
  const move = (array: Uint32Array | Uint16Array): ArrayBuffer => {
    const buffer = array.buffer as ArrayBuffer;
    const moved = buffers.get(buffer) ?? buffer.transfer();
    buffers.set(buffer, moved);
    return moved;
  };
  const words = (array: Uint32Array): Uint32Array => {
    const { byteOffset, length } = array;
    return new Uint32Array(move(array), byteOffset, length);
  };
  const slots = fold.slots;
  const slotCount = slots?.length ?? 0;
  const slotsOffset = slots?.byteOffset ?? 0;
  return {
    ...fold,
    slots: slots && new Uint16Array(move(slots), slotsOffset, slotCount),
    accounts: words(fold.accounts),
    balances: words(fold.balances),
    transfers: words(fold.transfers),
    pendings: words(fold.pendings),
    requested: words(fold.requested),
    history: words(fold.history),
    burnt: words(fold.burnt),
    opened: words(fold.opened),
    closed: words(fold.closed),
    decisions: words(fold.decisions),
    channels: words(fold.channels),
    seals: words(fold.seals),
    events: words(fold.events),
    notes: words(fold.notes),
  };
}
