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

/** Describes books at one index, without their rows. */
export interface BooksState extends RowSums {
  readonly unit: number;
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
  readonly digest: string;
  readonly ruleVersion: number;
  /** The timestamp of the newest row, or 0n if there is none. */
  readonly lastRowTimestamp: bigint;
  /** Rows of all legs count. */
  readonly transferCount: number;
  readonly requestedCount: number;
  readonly burntCount: number;
  readonly decisionCount: number;
  readonly eventCount: number;
  readonly keyGeneration: number;
  readonly membership: Uint8Array | null;
  readonly slots: Uint16Array | null;
  /** These are the words of the unit's horizon, if it has one. */
  readonly horizon?: Uint32Array | undefined;
  /** The epoch of the base's horizon, if these books have a base. Replicas differ in this. */
  readonly baseEpoch?: number | undefined;
  /** True for new books that have rows, and wait for their sorted runs. `rowSum` lacks the history then. */
  readonly lacksRuns?: true | undefined;
}

/**
 * What a receiver takes:
 * - rows: whole rows only, as a base has them.
 * - blocks: transfers in the blocks in which they are stored. It makes its own indexes of them.
 * - runs: if it has no transfers yet, the source's sorted runs too, in a part after all large ones.
 */
export const SNAPSHOT_FORMS = ['rows', 'blocks', 'runs'] as const;
export type SnapshotForm = (typeof SNAPSHOT_FORMS)[number];

/** True if the receiver's sorted runs are to be those of a source. */
export function takesRuns(have: BooksState | null, form: SnapshotForm): boolean {
  return form === 'runs' && (have === null || have.transferCount === 0 || have.lacksRuns === true);
}

/** These numbers are part of the protocol between servers, so one is never used again. */
export const SnapshotTable = {
  accounts: 1,
  transfers: 2,
  pendings: 3,
  requested: 4,
  history: 5,
  burnt: 6,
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
  /** An empty chunk begins each part whose rows come without history, and are not to be indexed. */
  withoutRuns: 20,
  runList: 21,
  runSegments: 22,
  runBlocks: 23,
} as const;

/** A row of each table has this many words, in the forms of layout.ts. */
export const SNAPSHOT_ROW_WORDS: Readonly<Record<number, number>> = {
  [SnapshotTable.accounts]: ACCOUNT_ROW_WORDS,
  [SnapshotTable.transfers]: TRANSFER_ROW_WORDS,
  [SnapshotTable.pendings]: PENDING_ROW_WORDS,
  [SnapshotTable.requested]: REQUESTED_ROW_WORDS,
  [SnapshotTable.history]: HISTORY_ROW_WORDS,
  [SnapshotTable.burnt]: FAILED_ID_ROW_WORDS,
  [SnapshotTable.opened]: OPEN_ROW_WORDS,
  [SnapshotTable.decisions]: DECISION_ROW_WORDS,
  [SnapshotTable.channels]: CHANNEL_ROW_WORDS,
  [SnapshotTable.seals]: SEAL_ROW_WORDS,
  [SnapshotTable.events]: EVENT_ROW_WORDS,
  /** Notes differ in length (note.ts), and a chunk has whole ones. */
  [SnapshotTable.notes]: 1,
  [SnapshotTable.base]: BASE_WORDS,
  [SnapshotTable.baseParts]: 1,
  [SnapshotTable.keptTransfers]: TRANSFER_ROW_WORDS,
  [SnapshotTable.keptRequested]: REQUESTED_ROW_WORDS,
  [SnapshotTable.keptIds]: KEPT_ID_WORDS,
  [SnapshotTable.keptNotes]: 1,
  /** These are stored values (server/books/snapshot/stored-values.ts). */
  [SnapshotTable.transferBlocks]: 1,
  [SnapshotTable.withoutRuns]: 1,
  [SnapshotTable.runList]: 1,
  [SnapshotTable.runSegments]: 1,
  [SnapshotTable.runBlocks]: 1,
};

/** Whole rows of one table. The receiver owns the buffer. */
export interface BooksChunk {
  readonly table: number;
  readonly rows: Uint32Array;
}

/** What a reading of a unit's books is about to give. */
export interface BooksOffer {
  readonly state: BooksState;
  /**
   * True if only the next rows that never change will come, because there are too many to send
   * everything in one cut.
   */
  readonly isPart: boolean;
  /** If the part has the sorted runs, these are all with a lower number. */
  readonly runsBelow?: number;
}

/**
 * Reads a unit's books while they go on. Transfers, requested amounts, history and events never
 * change, so only those beyond `have.lastRowTimestamp` or `have.eventCount` come. All other tables
 * come whole, and then everything is of one state; a part has none of these tables. Make one call
 * at a time; each `done` comes later, with an error if the books can't be read.
 *
 * A note comes after its event, and without its content if it is erased by then. The receiver
 * applies each erasure among the events to the notes that it has.
 *
 * If the source has a newer base (base.ts) than the receiver, that comes first, with its parts and
 * all that is kept behind it. Rows then begin after the base. The receiver must have all rows up to
 * the base, or none at all.
 */
export interface BooksReading {
  /** Call this first. */
  open(done: (error: Error | null, offer: BooksOffer | null) => void): void;
  /** Gives the next chunk, of at most SNAPSHOT_CHUNK_BYTES, or null at the end. */
  next(done: (error: Error | null, chunk: BooksChunk | null) => void): void;
  /** This may be called at any time; no `done` comes after it. */
  close(): void;
}

/**
 * True if the rows that never change first go in parts of `partRows`. No snapshot of the books is
 * held for a part, and what has arrived stays. `partRows` is null if the receiver takes no parts.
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
 * Builds a new generation of a unit's books beside the one in force. Nothing of it counts before
 * `install`: a crash leaves the old generation, and what was kept of the new one. Make one call at
 * a time; each `done` comes later.
 */
export interface BooksBuild {
  /** The new books take about this much of the disk so far. */
  readonly bytes: number;
  /** Call this first. It gives the state whose never-changing rows are here already. */
  open(done: (error: Error | null, has: BooksState | null) => void): void;
  /** Takes over the chunk's buffer. */
  add(chunk: BooksChunk, done: (error: Error | null) => void): void;
  /**
   * Call this when all chunks of a part were added; `state` is the one that the sender gave for it.
   * It makes the rows durable, and gives what the new books have now. Only books at the same index
   * or later can go on from there.
   */
  keep(state: BooksState, done: (error: Error | null, has: BooksState | null) => void): void;
  /**
   * Checks that the books now are what `state` says, and makes them durable. The error is
   * `copy_differs` if they are not.
   */
  finish(state: BooksState, done: (error: Error | null) => void): void;
  /**
   * Puts the new books in force by one rename; call this after `finish`. The books must have no
   * commit under way. All reads after `done` see the new books, beginning with `load()`.
   */
  install(done: (error: Error | null) => void): void;
  /**
   * Stops building, at any time before `install`; no `done` comes after it. The next build goes on
   * from what was kept.
   */
  pause(): void;
  /** Stops building like `pause`, but keeps nothing. */
  abandon(): void;
}

/** Cuts rows into chunks that fit into one message each. */
export function* chunksOf(table: number, rows: Uint32Array): Generator<BooksChunk> {
  if (table === SnapshotTable.notes || table === SnapshotTable.keptNotes) {
    yield* chunksOfNotes(table, rows);
    return;
  }
  const rowWords = SNAPSHOT_ROW_WORDS[table]!;
  const words = rowWords * copyRowsMax(table);
  for (let at = 0; at < rows.length; at += words) yield { table, rows: rows.slice(at, at + words) };
}

function* chunksOfNotes(table: number, notes: Uint32Array): Generator<BooksChunk> {
  for (let from = 0, to = 0; from < notes.length; from = to) {
    while (to < notes.length && noteEnd(notes, to) - from <= copyRowsMax(table)) {
      to = noteEnd(notes, to);
    }
    yield { table, rows: notes.slice(from, to) };
  }
}

/** A chunk of this table holds at most this many rows. */
export function copyRowsMax(table: number): number {
  return Math.floor(SNAPSHOT_CHUNK_BYTES / (SNAPSHOT_ROW_WORDS[table]! * 4));
}

/**
 * Chunks of this size keep a link busy with a few of them under way, and what waits behind them
 * waits some milliseconds.
 */
export const SNAPSHOT_CHUNK_BYTES = 256 << 10;
