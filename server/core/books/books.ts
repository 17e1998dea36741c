/**
 * The storage contract for a replica's database (books). README.md in this folder explains the
 * design.
 */

import type { LookUpResult } from '../../../ledger/ids/look-up.ts';
import type { BooksImage, WriteBatch } from '../../../ledger/write-batch.ts';
import type { ReferencePage, ReferenceQuery } from './notes.ts';
import type { BooksBuild, BooksState, SnapshotCursor, SnapshotForm } from './snapshot.ts';

/**
 * The durable state of one replica of a unit: its accounts and transfers as of one log index. A
 * commit atomically stores whole log entries and that index. Every implementation must pass
 * books.conformance.ts.
 * Writes complete by callback, and reads are synchronous. A failed read throws, because an id could
 * be booked twice if the failure looked like "not found". Archived rows are deleted in the
 * background, so reads may or may not return them, and a pending transfer among them has an
 * arbitrary resolved state. Callers must therefore filter by the state machine's archive cut-off
 * (horizon), which is never older than the stored one.
 */
export interface Books {
  /**
   * Returns everything that the state machine needs to start. Call it once, before anything else.
   * It first writes to disk again what an earlier process had committed, because that process may
   * have failed to sync it, and a later sync would not report that.
   */
  load(): BooksImage;
  /**
   * Returns an uninitialized buffer of `words` words, which the caller fills with the `transfers`,
   * `balances`, `events` or `notes` of its next `commit`. Once that commit starts, the caller must
   * not touch the buffer.
   */
  allocateRows(words: number): Uint32Array;
  /**
   * Writes a batch of applied entries, asynchronously. Only one commit may run at a time, and
   * `batch.afterIndex` must equal `index()`. `done` is called once reads see the commit, which need
   * not be durable yet: a power cut may undo whole commits, and the log replays them. So the log
   * may drop only what `sync` has reported.
   */
  commit(batch: WriteBatch, done: (error: Error | null) => void): void;
  /**
   * Makes all commits durable, asynchronously. `done` gets the index up to which the log may now
   * drop entries.
   */
  sync(done: (error: Error | null, index: number) => void): void;
  /** Returns the log index as of which reads see the books. */
  index(): number;
  /**
   * Looks up transfers by id (4 words each). Returns for each id, in order:
   * - the stored transfer (TRANSFER_ROW_WORDS), with its PendingState, as in all reads;
   * - 'burnt' if a transfer with this id has failed, so that the id can never succeed;
   * - 'archived' if archiving has deleted the transfer;
   * - null if the id is unknown. An id may be forgotten only if it is too old for new transfers to
   *   use.
   * A read error is thrown, and never reported as null.
   */
  lookUp(ids: Uint32Array): LookUp[];
  /**
   * Looks up stored transfers by their unique time of booking in this unit (2 words each). Returns
   * the row or null for each, in order.
   */
  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[];
  /**
   * Returns up to `limit` postings of an account by time of booking, for its statement. Each
   * posting links to the account's previous one. From before the archive cut-off, only postings
   * that are exempt from deletion for this account are returned.
   */
  accountTransfers(query: AccountRowsQuery): Uint32Array[];
  /**
   * Returns up to `limit` stored transfers of all kinds, by time of booking. While archiving
   * deletes rows, a scan that reaches into the archived period may also return rows that don't
   * match `query.source`.
   */
  scan(query: ScanQuery): Uint32Array[];
  /**
   * An account's balances are stored after only some of its postings. Returns the newest such
   * record at or before `timestamp`, or null. `handle` is the account's number in this database.
   * The balances at the archive cut-off count as a record, and `timestamp` must not be before that
   * cut-off.
   */
  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null;
  /**
   * Returns for each transfer, given by its time of booking (2 words each), the amount that was
   * requested (4 words) if a different amount was booked, and null otherwise.
   */
  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[];
  /**
   * Looks up remittance information (notes) by transfer id and timestamp (NOTE_KEY_WORDS each).
   * Returns for each key, in order, the newest encoded note or null. An erased note has only its
   * header.
   */
  notesAt(keys: Uint32Array): (Uint32Array | null)[];
  /**
   * Searches the transfers' remittance information (notes) for a payment reference. Returns a page
   * of transfer ids with timestamps, in time order. The work per call is bounded.
   */
  notesWithReference(query: ReferenceQuery): ReferencePage;
  /**
   * Returns the first `limit` encoded notes (transfers' remittance information) whose event
   * sequence number is in (`after`, `through`]. A note that has since been erased has only its
   * header.
   */
  notesBetween(after: number, through: number, limit: number): Uint32Array;
  /**
   * Returns the first `limit` stored events after number `sequence` that record a user-requested
   * erasure of a transfer's remittance information.
   */
  erasuresAfter(sequence: number, limit: number): Uint32Array[];
  /**
   * An upper bound on the log index of the last stored entry that erased a transfer's remittance
   * information at a user's request. 0 if there is none.
   */
  readonly erasedIndex: number;
  /** Log index up to which the deletion of archived rows is complete. Initially 0. */
  readonly archivedIndex: number;
  /**
   * Physically removes overwritten and deleted data from the current database files,
   * asynchronously. `isDone` is false if a reader still needs the old state; the caller then
   * retries.
   */
  scrub(done: (error: Error | null, isDone: boolean) => void): void;
  /**
   * Returns up to `limit` used transfer ids (4 words each, failed ids included) in ascending order,
   * after `id`, or from the first if `id` is null. It lets a unit load all ids in slices.
   */
  idsAfter(id: Uint32Array | null, limit: number): Uint32Array;
  /** Whether another program has locked the books, and a commit has been waiting for some time. */
  readonly isLocked: boolean;
  /**
   * Starts reading a Raft snapshot for a replica that already has the rows that `have` describes,
   * or none if that is null. If more than `partRows` immutable rows are missing, it reads only the
   * next batch of them; with null it reads everything at once.
   */
  readSnapshot(
    have: BooksState | null,
    partRows: number | null,
    form?: SnapshotForm,
  ): SnapshotCursor;
  /**
   * Pins the LSM indexes' sorted runs numbered under `below` until the next call, so that a
   * snapshot can read them: they are neither compacted nor pruned. `done` is called asynchronously
   * once the pin is in force.
   */
  holdRuns(below: number, done?: () => void): void;
  /** Approximate size of the books on disk. */
  readonly bytes: number;
  /**
   * Description of corruption that was found in the current books, or null. The books keep working
   * as long as nothing needs the corrupt data.
   */
  readonly corruption: string | null;
  /** Sets `corruption`, which then persists across restarts until the books are replaced. */
  recordCorruption(corruption: string): void;
  /**
   * Starts building a replacement database from a Raft snapshot, or resumes a partial one. A new
   * build starts from the current database's rows (`own`) or empty (`nothing`). Only one build
   * exists at a time.
   */
  build(from: 'own' | 'nothing'): BooksBuild;
  /** Whether a partly received snapshot is stored beside the current books. */
  readonly hasBuild: boolean;
  close(): void;
}

export type LookUp = LookUpResult;

/**
 * Selects the stored transfers that `Books.scan` returns, by their time of booking in this unit.
 */
export interface ScanQuery {
  readonly source:
    | { readonly kind: 'all' }
    /**
     * Transfers with this user data. `value` must not be 0, which is not indexed. A cross-shard
     * transfer is stored in both shards, and the copy in the credit account's shard may be left
     * out.
     */
    | { readonly kind: 'userData'; readonly bits: 32 | 64 | 128; readonly value: bigint }
    /** Pending transfers that are not yet posted, voided or expired. */
    | { readonly kind: 'pending' };
  /** Start of the inclusive range of row timestamps, in ns. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** Whether the newest rows come first. */
  readonly reversed: boolean;
  readonly limit: number;
}

export interface HistoryBalances {
  readonly rowTimestamp: bigint;
  /** The account's balances (BALANCES_WORDS) right after the row at `rowTimestamp`. */
  readonly balances: Uint32Array;
}

export interface AccountRowsQuery {
  /**
   * Time of booking of the newest posting to consider. Each posting links to the account's previous
   * one, and the query follows those links from here. 0 if the account has no postings.
   */
  readonly newestRowTimestamp: bigint;
  /** The account's id, as 4 words. */
  readonly accountId: Uint32Array;
  /** Start of the inclusive range of row timestamps, in ns. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** Whether the newest rows come first. */
  readonly reversed: boolean;
  readonly limit: number;
}
