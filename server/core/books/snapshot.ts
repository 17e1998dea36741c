import {
  ACCOUNT_ROW_WORDS,
  CHANNEL_ROW_WORDS,
  DECISION_ROW_WORDS,
  EVENT_ROW_WORDS,
  FAILED_ID_ROW_WORDS,
  HISTORY_ROW_WORDS,
  OPEN_ROW_WORDS,
  PENDING_ROW_WORDS,
  REQUESTED_ROW_WORDS,
  SEAL_ROW_WORDS,
  TRANSFER_ROW_WORDS,
} from '../../../ledger/layout.ts';
import { noteEnd } from '../../../ledger/note.ts';
import { BASE_WORDS, KEPT_ID_WORDS } from './base.ts';
import type { RowSums } from './sum.ts';

/**
 * Summary of a unit's database at one log index: counts, checksums and metadata, without the rows.
 */
export interface BooksState extends RowSums {
  readonly unit: number;
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
  readonly digest: string;
  readonly ruleVersion: number;
  /** The timestamp of the newest row, or 0n if there is none. */
  readonly lastRowTimestamp: bigint;
  /** Number of transfer rows of all kinds. */
  readonly transferCount: number;
  readonly requestedCount: number;
  readonly burntCount: number;
  readonly decisionCount: number;
  readonly eventCount: number;
  readonly keyGeneration: number;
  readonly membership: Uint8Array | null;
  readonly slots: Uint16Array | null;
  /**
   * The encoded cut-off time up to which old transfers are archived: kept in the backup, and
   * deleted from the database. Undefined if nothing is archived.
   */
  readonly horizon?: Uint32Array | undefined;
  /**
   * How far this replica may already delete archived rows, as the number (epoch) of the
   * cluster-wide balance snapshot at which the archive ends. Undefined if it may delete none. It
   * can differ between replicas.
   */
  readonly baseEpoch?: number | undefined;
  /**
   * Set on a database that is being built from a Raft snapshot, if it has received rows but still
   * waits for the sender's indexes (LSM sorted runs). `rowSum` then excludes the balance history.
   */
  readonly lacksRuns?: true | undefined;
}

/**
 * The formats in which a receiver may ask for a Raft snapshot:
 * - rows: individual rows, as in a full backup.
 * - blocks: transfers packed in blocks, as the database stores them. The receiver builds its own
 *   indexes.
 * - runs: like blocks, but a receiver that starts without transfers also gets the sender's indexes
 *   (LSM sorted runs), after the bulk of the rows.
 */
export const SNAPSHOT_FORMS = ['rows', 'blocks', 'runs'] as const;
export type SnapshotForm = (typeof SNAPSHOT_FORMS)[number];

/**
 * Whether the receiver of a snapshot gets the source's indexes (LSM sorted runs) instead of
 * building its own.
 */
export function takesRuns(have: BooksState | null, form: SnapshotForm): boolean {
  return form === 'runs' && (have === null || have.transferCount === 0 || have.lacksRuns === true);
}

/**
 * The table that a snapshot chunk belongs to. The numbers are part of the protocol between servers,
 * and are never reused.
 */
export const SnapshotTable = {
  accounts: 1,
  transfers: 2,
  pendings: 3,
  requested: 4,
  history: 5,
  failedIds: 6,
  opened: 7,
  decisions: 8,
  channels: 9,
  seals: 10,
  events: 11,
  notes: 12,
  base: 13,
  baseParts: 14,
  keptTransfers: 15,
  keptRequested: 16,
  keptIds: 17,
  keptNotes: 18,
  transferBlocks: 19,
  /**
   * Marker: an empty chunk which says that the following rows come without balance history and must
   * not be indexed, because the source's indexes are sent later.
   */
  withoutRuns: 20,
  runList: 21,
  runSegments: 22,
  runBlocks: 23,
} as const;

/** Row size in words of each SnapshotTable, as defined in layout.ts. 1 means variable length. */
export const SNAPSHOT_ROW_WORDS: Readonly<Record<number, number>> = {
  [SnapshotTable.accounts]: ACCOUNT_ROW_WORDS,
  [SnapshotTable.transfers]: TRANSFER_ROW_WORDS,
  [SnapshotTable.pendings]: PENDING_ROW_WORDS,
  [SnapshotTable.requested]: REQUESTED_ROW_WORDS,
  [SnapshotTable.history]: HISTORY_ROW_WORDS,
  [SnapshotTable.failedIds]: FAILED_ID_ROW_WORDS,
  [SnapshotTable.opened]: OPEN_ROW_WORDS,
  [SnapshotTable.decisions]: DECISION_ROW_WORDS,
  [SnapshotTable.channels]: CHANNEL_ROW_WORDS,
  [SnapshotTable.seals]: SEAL_ROW_WORDS,
  [SnapshotTable.events]: EVENT_ROW_WORDS,
  /**
   * Transfers' remittance information (notes) varies in length. A chunk contains only whole notes.
   */
  [SnapshotTable.notes]: 1,
  [SnapshotTable.base]: BASE_WORDS,
  [SnapshotTable.baseParts]: 1,
  [SnapshotTable.keptTransfers]: TRANSFER_ROW_WORDS,
  [SnapshotTable.keptRequested]: REQUESTED_ROW_WORDS,
  [SnapshotTable.keptIds]: KEPT_ID_WORDS,
  [SnapshotTable.keptNotes]: 1,
  /**
   * Blocks of transfers vary in length, and are sent as SQLite stores them
   * (server/books/snapshot/stored-values.ts).
   */
  [SnapshotTable.transferBlocks]: 1,
  [SnapshotTable.withoutRuns]: 1,
  [SnapshotTable.runList]: 1,
  [SnapshotTable.runSegments]: 1,
  [SnapshotTable.runBlocks]: 1,
};

/** One chunk of a snapshot: whole rows of one SnapshotTable. The receiver owns the buffer. */
export interface BooksChunk {
  readonly table: number;
  readonly rows: Uint32Array;
}

/** Describes the data that a SnapshotCursor is about to return. */
export interface SnapshotOffer {
  readonly state: BooksState;
  /**
   * Whether only the next batch of immutable rows follows, because too many are missing to send
   * everything from one consistent state.
   */
  readonly isPart: boolean;
  /**
   * Set if the sender's LSM indexes are sent too. Their sorted runs are numbered, and those below
   * this number are included, so the sender must keep them during the transfer.
   */
  readonly runsBelow?: number;
}

/**
 * Reads a Raft snapshot of a unit's database while that is being written. Make one call at a time.
 * Each `done` is called asynchronously, with an error if the database can't be read.
 * - Transfers, requested amounts, balance history and events are immutable, so only those that the
 *   receiver is missing are returned. If they are many, only the next batch is.
 * - With the last batch, all other tables are returned whole, from one consistent state.
 * - A transfer's remittance information follows its event, without content if it has been erased.
 *   The receiver applies each erasure among the events to what it already has.
 * - If the source has archived more than the receiver, the summary of its archived rows (base.ts)
 *   comes first, with all that is exempt from deletion, and rows start after it. The receiver must
 *   then have all rows up to that point, or none.
 */
export interface SnapshotCursor {
  /** Opens the snapshot and reports what it will contain. Call it first. */
  open(done: (error: Error | null, offer: SnapshotOffer | null) => void): void;
  /** Reads the next chunk, of at most SNAPSHOT_CHUNK_BYTES, or null at the end. */
  next(done: (error: Error | null, chunk: BooksChunk | null) => void): void;
  /** Ends the read, at any time. No callback is called afterwards. */
  close(): void;
}

/**
 * A large Raft snapshot is sent in batches of append-only rows (parts), followed by a final
 * consistent read of everything else. Returns whether a batch comes next, because the receiver is
 * missing more than `partRows` transfers or events. A batch holds no read transaction open, and the
 * receiver stores it durably. `partRows` is null if the receiver wants everything at once.
 */
export function isPartNext(
  have: BooksState | null,
  state: BooksState,
  partRows: number | null,
): boolean {
  if (partRows === null) return false;
  const transfers = state.transferCount - (have?.transferCount ?? 0);
  const events = state.eventCount - (have?.eventCount ?? 0);
  return Math.max(transfers, events) > partRows;
}

/**
 * Builds a replacement for a unit's database from a Raft snapshot, beside the current one. Nothing
 * takes effect before `install`: a crash leaves the old database, and what was saved of the new
 * one. Make one call at a time; each `done` is called asynchronously.
 */
export interface BooksBuild {
  /** Approximate size on disk of the database being built. */
  readonly bytes: number;
  /**
   * Opens the new database, and reports which append-only rows it already has (`has`), so that the
   * sender can skip them. Call it first.
   */
  open(done: (error: Error | null, has: BooksState | null) => void): void;
  /** Adds a chunk, and takes ownership of its buffer. */
  add(chunk: BooksChunk, done: (error: Error | null) => void): void;
  /**
   * Makes one batch of the snapshot's rows durable, so that the transfer can resume from it, and
   * reports what the new database now has. `state` is what the sender announced for the batch. Only
   * a source at that index or later can continue the build.
   */
  keep(state: BooksState, done: (error: Error | null, has: BooksState | null) => void): void;
  /**
   * Verifies the finished books against `state`, and makes them durable. Fails with `copy_differs`
   * on a mismatch.
   */
  finish(state: BooksState, done: (error: Error | null) => void): void;
  /**
   * Activates the new books by an atomic rename. Call it after `finish`, with no commit in
   * progress. All reads after `done` see the new books, starting with `load()`.
   */
  install(done: (error: Error | null) => void): void;
  /**
   * Stops building, at any time before `install`. No callback is called afterwards. The next build
   * resumes from the rows that `keep` has made durable.
   */
  pause(): void;
  /** Stops building like `pause`, and deletes the new books. */
  abandon(): void;
}

/** Splits rows into snapshot chunks that fit in one message each. */
export function* chunksOf(table: number, rows: Uint32Array): Generator<BooksChunk> {
  if (table === SnapshotTable.notes || table === SnapshotTable.keptNotes) {
    yield* chunksOfNotes(table, rows);
    return;
  }
  const rowWords = SNAPSHOT_ROW_WORDS[table]!;
  const words = rowWords * chunkRowsMax(table);
  for (let at = 0; at < rows.length; at += words) yield { table, rows: rows.slice(at, at + words) };
}

function* chunksOfNotes(table: number, notes: Uint32Array): Generator<BooksChunk> {
  for (let from = 0, to = 0; from < notes.length; from = to) {
    while (to < notes.length && noteEnd(notes, to) - from <= chunkRowsMax(table)) {
      to = noteEnd(notes, to);
    }
    yield { table, rows: notes.slice(from, to) };
  }
}

/** Returns the maximum number of rows in a snapshot chunk of `table`. */
export function chunkRowsMax(table: number): number {
  return Math.floor(SNAPSHOT_CHUNK_BYTES / (SNAPSHOT_ROW_WORDS[table]! * 4));
}

/**
 * Maximum size of a snapshot chunk. A few chunks in flight keep a link busy, and delay other
 * messages by only some milliseconds.
 */
export const SNAPSHOT_CHUNK_BYTES = 256 << 10;
