/**
 * The books are the durable state of one replica of a unit: accounts, transfers, and all else that
 * a machine needs to start, as of one index of the log. They are both the checkpoint that lets the
 * log be compacted and the store from which older transfers are read. This folder has their
 * contract and the checks of folds and snapshots. server/books/ implements it on SQLite, driven
 * by threads in a server and by sim/books/ in the simulator. Both must pass the *.conformance.ts here.
 *
 * The books follow the machine, and no client waits for them. They take folds (ledger/write-batch.ts),
 * each with all that a run of whole entries has changed, and each beginning where the last one
 * ended. A commit is atomic but need not be durable: after a power cut the books stand at some
 * earlier fold, and the log replays the rest. So the caller owes them one commit at a time, and may
 * drop entries from the log only up to the index that `sync` has reported. write-batch.ts refuses a fold
 * that no sound machine can have made, before anything is changed.
 *
 * Writes end in a callback, but reads answer at once, because apply needs its look-ups before it
 * can go on. A read that fails throws. If it looked like "not found", an id could be booked twice.
 * A read or commit that meets damage sets `corruption`, and fails as corruption.ts says.
 *
 * Transfers, their history and events are only ever appended. A replica that copies another's books
 * (snapshot.ts) therefore needs only the newer ones of these rows, and the other tables whole. Counts
 * and sums of checksums that don't depend on the borders of folds (sum.ts) then show whether the
 * result equals the source. catch-up/ has the protocol.
 *
 * Some time after a fold has brought a horizon (ledger/horizon.ts), the books make it their base
 * (base.ts), and then delete what lies behind it. They have all rows after the base, and those that
 * the horizon keeps. Reads may give other rows behind the base or not, and a pending transfer among
 * those has some resolved state. So callers must go by the machine's horizon, which is never older.
 */

import type { LookUpResult } from '../../../ledger/ids/look-up.ts';
import type { BooksImage, WriteBatch } from '../../../ledger/write-batch.ts';
import type { ReferencePage, ReferenceQuery } from './notes.ts';
import type { BooksBuild, BooksReading, BooksState, SnapshotForm } from './snapshot.ts';

/**
 * The durable books of one unit. A commit holds whole entries and the index that the books then
 * stand at; a crash keeps whole commits only. One conformance suite runs every implementation
 * (server/core/books/books.conformance.ts).
 */
export interface Books {
  /**
   * Everything that a machine needs to start. Call this once, before anything else. It first brings
   * to the disk again what an earlier process had committed: that process may have failed to sync
   * it, and a later sync would not report that.
   */
  load(): BooksImage;
  /**
   * Gives memory of any content for the `transfers`, `balances`, `events` or `notes` of the next
   * commit. Once that is begun, the memory is the books' again, and must not be touched.
   */
  roomForRows(words: number): Uint32Array;
  /**
   * Adds applied entries to the books, later. A unit has one commit at a time, and
   * `batch.afterIndex` must be the index of the books. `done` comes once the reads below see the
   * commit, which need not be durable by then: a power cut may take whole commits back, and the log
   * replays their entries. So the log may only drop what a sync of the books has made durable.
   */
  commit(batch: WriteBatch, done: (error: Error | null) => void): void;
  /**
   * Makes everything committed durable, later. No power cut takes back the entries up to `index`,
   * so the log may drop them.
   */
  sync(done: (error: Error | null, index: number) => void): void;
  /** The reads below see the books at this log index. */
  index(): number;
  /**
   * Finds transfers by id; `ids` has four words for each. The result has, in the same order, the
   * transfer's row (TRANSFER_ROW_WORDS), 'burnt', 'archived' if the row is deleted, or null. Only an
   * id that is retired may be forgotten. An error is thrown, and never looks like
   * "not found". Rows of this and of all other reads carry their PendingState.
   */
  lookUp(ids: Uint32Array): LookUp[];
  /**
   * Finds rows of any leg by row timestamp; `timestamps` has two words for each. The result has the
   * rows in the same order, or null.
   */
  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[];
  /**
   * Up to `limit` rows of an account, of all legs, in order of row timestamp. They are found by
   * links from row to row. Behind the base come only those that a rule keeps for this account.
   */
  accountTransfers(query: AccountTransfersQuery): Uint32Array[];
  /**
   * Up to `limit` rows of all legs, in order of row timestamp. While rows are being deleted, a scan
   * that reaches behind the base may also give some that are not of its source.
   */
  scan(query: ScanQuery): Uint32Array[];
  /**
   * The newest entry at or before `timestamp` in the account's sparse history, or null. `handle` is
   * that of AccountRowWord. The base counts as an entry, and `timestamp` must not be before it.
   */
  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null;
  /**
   * The requested amounts, of four words each, for rows that booked another one, and null for all
   * others. The timestamps are given as for `rowsAt`.
   */
  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[];
  /**
   * Finds notes by the id and timestamp of their transfers; `keys` has NOTE_KEY_WORDS for each. The
   * result has, in the same order, the newest packed note (note.ts) with that key, or null. Of an
   * erased note it has the head.
   */
  notesAt(keys: Uint32Array): (Uint32Array | null)[];
  /** The keys of the notes with a reference, by timestamp. One call does a bounded amount of work. */
  notesWithReference(query: ReferenceQuery): ReferencePage;
  /**
   * The first `limit` packed notes whose events have a sequence above `after` and up to `through`,
   * as they are now: of an erased note the result has the head.
   */
  notesBetween(after: number, through: number, limit: number): Uint32Array;
  /** The first `limit` EVENT rows after that sequence of erasures that users have asked for. */
  erasuresAfter(sequence: number, limit: number): Uint32Array[];
  /** No later entry in the books has an erasure that a user asked for. It is 0 if none has. */
  readonly erasedIndex: number;
  /** The books have deleted what is archived of the entries up to this index. It is 0 at first. */
  readonly archivedIndex: number;
  /**
   * Removes from the files of the books in force what was overwritten or deleted, later.
   * `isDone` is false if a reader still needs the former state; the caller then tries again.
   */
  scrub(done: (error: Error | null, isDone: boolean) => void): void;
  /**
   * Up to `limit` ids that are taken, burnt ones too, in ascending order and of four words each:
   * those greater than `id`, or the first ones if that is null. A start reads all ids in slices.
   */
  idsAfter(id: Uint32Array | null, limit: number): Uint32Array;
  /** True if another program has locked the books, and a commit has waited for it for a while. */
  readonly isLocked: boolean;
  /**
   * Reads the current books for a replica that has those of `have`, or none if that is null.
   * `partRows` is explained at `isPartNext`.
   */
  copy(have: BooksState | null, partRows: number | null, form?: SnapshotForm): BooksReading;
  /**
   * Sorted runs with a number below this one are neither merged nor pruned until the next call, so
   * that a copy can read them at leisure. `done` comes later, once that holds.
   */
  holdRuns(below: number, done?: () => void): void;
  /** The books take about this much of the disk. */
  readonly bytes: number;
  /**
   * Says what was found corrupt in the books in force, and is null otherwise. They
   * go on as long as nothing needs that place.
   */
  readonly corruption: string | null;
  /** Sets `corruption` until the books are replaced, also across restarts. */
  noteCorruption(corruption: string): void;
  /**
   * Begins a new generation of the books, or goes on with one that was kept in part. A new one
   * begins from the rows in force or from nothing. There is only one at a time.
   */
  build(from: 'own' | 'nothing'): BooksBuild;
  /** True if a part of a new generation was kept, and it is not in force. */
  readonly hasBuild: boolean;
  close(): void;
}

export type LookUp = LookUpResult;

/** Says which rows of the unit to return, in order of row timestamp. */
export interface ScanQuery {
  readonly source:
    | { readonly kind: 'all' }
    /**
     * Transfers with this user data. The value is never 0, because only other values are indexed.
     * The far sides of crossings may be left out.
     */
    | { readonly kind: 'userData'; readonly bits: 32 | 64 | 128; readonly value: bigint }
    /** Pending transfers that nothing has resolved. */
    | { readonly kind: 'pending' };
  /** The range of row timestamps in ns, both ends included. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** The newest rows come first if this is true, and the oldest otherwise. */
  readonly reversed: boolean;
  readonly limit: number;
}

export interface HistoryBalances {
  readonly rowTimestamp: bigint;
  /** The balances (BALANCES_WORDS) right after that row. */
  readonly balances: Uint32Array;
}

export interface AccountTransfersQuery {
  /**
   * The walk starts from the row with this timestamp and leaves out newer ones. It is 0 if the
   * account has no rows.
   */
  readonly newestRowTimestamp: bigint;
  /** The account's id has four words. */
  readonly accountId: Uint32Array;
  /** The range of row timestamps in ns, both ends included. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** The newest rows come first if this is true, and the oldest otherwise. */
  readonly reversed: boolean;
  readonly limit: number;
}
