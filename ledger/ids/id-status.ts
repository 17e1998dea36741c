/** Duplicate detection for transfer ids. README.md describes the design. */

import { isPending } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import type { Horizon } from '../horizon.ts';
import { InvariantError, invariant } from '../invariant.ts';
import {
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  OpenRowWord,
  PendingState,
  RuleVersion,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { hasOwnId, resolvesPending } from '../row-kind.ts';
import { copy, equal } from '../u128.ts';
import { EvictedIds, type IdFilterOptions } from './evicted.ts';
import { IdIndex, NONE } from './index.ts';
import { type LookUpResult, LookUpRole, LookUps } from './look-up.ts';
import { OpenById } from './open-by-id.ts';
import type { OpenPool } from './open-pool.ts';
import { ResolvedIds } from './resolved.ts';
import { RowRing } from './row-ring.ts';
import { findRow } from './row-search.ts';

/**
 * What a unit (shard) knows of a transfer id, for the duplicate check:
 * - `none`: unused;
 * - `row`: booked;
 * - `failed`: its transfer was refused, and a retry may never succeed;
 * - `open`: used by a cross-unit transfer in flight;
 * - `archived`: booked, but the transfer has been archived;
 * - `retired`: the id begins with a timestamp so old that the unit no longer records whether it was
 *   used. No new transfer may have it.
 */
export const IdStatus = { none: 0, row: 1, failed: 2, open: 3, archived: 4, retired: 5 } as const;
export type IdStatus = (typeof IdStatus)[keyof typeof IdStatus];

const KIND_SHIFT = 30;
const POSITION_MASK = (1 << KIND_SHIFT) - 1;
/**
 * Transfers are evicted from memory in groups of this size, whose hash table slots are prefetched
 * into the CPU cache together.
 */
const TOUCHED_ROWS = 64;

/**
 * The in-memory index of transfer ids, for idempotency. It holds booked transfers and permanently
 * failed ids until they are on disk and exceed the memory limit, and cross-unit transfers while
 * they are in flight. An id that may have been evicted must be looked up on disk before its Raft
 * entry is applied.
 */
export class KnownIds {
  readonly rows = new RowRing(TRANSFER_ROW_WORDS);
  readonly failedIds = new RowRing(FAILED_ID_ROW_WORDS);
  readonly lookUps = new LookUps();
  readonly resolved: ResolvedIds;
  /**
   * A post or void that doesn't find its pending transfer in this unit looks for it in the other
   * units. This set has the ids that are being looked for. A new transfer with such an id must wait
   * until the search ends.
   */
  readonly searched: OpenById;
  readonly #index: IdIndex;
  readonly #open: OpenPool;
  readonly #residentMax: number;
  /** Tracks which transfer ids may have been evicted from memory, and so need a disk lookup. */
  readonly evicted: EvictedIds;
  horizon: Horizon | null = null;

  /**
   * Second result of a lookup (`locate…`), kept here to avoid an allocation: the buffer that holds
   * the transfer that was found, at offset `foundAt`.
   */
  foundWords: Uint32Array = new Uint32Array(0);
  foundAt = 0;
  /**
   * The hash of the id that `locate` last looked up. Kept so that adding a transfer with that id
   * (`addRow`) need not hash it again.
   */
  hash = 0;
  /** Sink for the results of prefetching reads, which the compiler would otherwise drop. */
  touched = 0;
  readonly #leavingHashes = new Int32Array(TOUCHED_ROWS);
  readonly #leavingValues = new Int32Array(TOUCHED_ROWS);

  constructor(hashSeed: number, residentMax: number, filter: IdFilterOptions, open: OpenPool) {
    this.evicted = new EvictedIds(hashSeed, filter);
    this.#index = new IdIndex(hashSeed);
    this.resolved = new ResolvedIds(hashSeed, this.rows);
    this.searched = new OpenById(hashSeed, open);
    this.#open = open;
    this.#residentMax = residentMax;
  }

  get bytes(): number {
    const { rows, failedIds, resolved, evicted } = this;
    return this.#index.bytes + resolved.bytes + rows.bytes + failedIds.bytes + evicted.bytes;
  }

  hashOf(words: Uint32Array, at: number): number {
    return this.#index.hashOf(words, at);
  }

  /**
   * Whether the transfer id must be looked up on disk before its Raft entry is applied, because it
   * may have been evicted from memory. That includes the id of an in-flight cross-unit transfer,
   * although it is in memory: the same entry may end that transfer, drop its id from memory, and
   * then use the id again.
   */
  needsLookUp(words: Uint32Array, at: number): boolean {
    const mayHaveLeft = this.evicted.mayContain(words, at);
    this.evicted.countCheck(mayHaveLeft);
    if (!mayHaveLeft) return false;
    const status = this.locateResident(words, at);
    return status === IdStatus.none || status === IdStatus.open;
  }

  /**
   * Whether the transfer that was booked at the timestamp `words[at]`, if there is one, has been
   * evicted from memory and must be read from disk.
   */
  needsRow(words: Uint32Array, at: number): boolean {
    const { rows } = this;
    if (!this.evicted.some || rows.count === 0) return this.evicted.some;
    const oldest = rows.wordsOf(rows.begin);
    const oldestAt = rows.offsetOf(rows.begin) + TransferRowWord.rowTimestamp;
    const hi = words[at + 1]!;
    return (
      hi < oldest[oldestAt + 1]! || (hi === oldest[oldestAt + 1] && words[at]! < oldest[oldestAt]!)
    );
  }

  /** Prefetches the hash table slot for this hash into the CPU cache. */
  touchSlot(hash: number): number {
    return this.#index.touch(hash);
  }

  /**
   * The duplicate check: returns whether the transfer id at `words[at]` is unused, booked, failed
   * and so on. If a record with that id exists, points `foundWords` and `foundAt` at it. `event` is
   * the transfer's index in the Raft entry, and selects the result of any disk lookup made
   * beforehand. `rules` is the version of the ledger's rules in force.
   */
  locate(hash: number, words: Uint32Array, at: number, event: number, rules: number): IdStatus {
    this.hash = hash;
    if (this.horizon === null) return this.#locate(hash, words, at, event, rules);
    if (this.horizon.retires(words, at)) return IdStatus.retired;
    const status = this.#locate(hash, words, at, event, rules);
    return status === IdStatus.row && this.#isFoundArchived() ? IdStatus.archived : status;
  }

  #locate(hash: number, words: Uint32Array, at: number, event: number, rules: number): IdStatus {
    const status = this.#locateResident(hash, words, at);
    if (status !== IdStatus.none) return status;
    const isSearched = this.searched.has(words, at);
    // Under older rules, a post or void that was looking for this id in other units hid that the id
    // had failed, but only on a replica that had evicted it.
    if (isSearched && rules < RuleVersion.arbiter) return IdStatus.open;
    const stored = this.evicted.mayContain(words, at)
      ? this.#locateInBooks(this.lookUps.id(event, LookUpRole.own), words, at)
      : IdStatus.none;
    return stored === IdStatus.none && isSearched ? IdStatus.open : stored;
  }

  /**
   * Returns the status of the pending transfer that a post or void refers to, whose id is at
   * `words[at]`. `event` is the index of the post or void in the Raft entry, and selects the result
   * of any disk lookup made beforehand.
   */
  locatePending(words: Uint32Array, at: number, event: number): IdStatus {
    const status = this.#locatePending(words, at, event);
    if (this.horizon === null || status === IdStatus.open) return status;
    if (status === IdStatus.row) return this.#isFoundArchived() ? IdStatus.archived : status;
    return this.horizon.retires(words, at) ? IdStatus.archived : status;
  }

  /**
   * Looks up the pending transfer when a client retries the post or void that is booked at
   * `stored[s]`. Comparing the retry with the original needs the pending transfer's fields. So it
   * is not reported as archived, however old it is, until the booked post or void is archived too.
   */
  locateResolved(
    words: Uint32Array,
    at: number,
    event: number,
    stored: Uint32Array,
    s: number,
  ): IdStatus {
    const isNeeded =
      this.horizon?.covers(stored, s) === false &&
      resolvesPending(stored, s) &&
      equal(stored, s + TransferWord.pendingId, words, at);
    return isNeeded ? this.#locatePending(words, at, event) : this.locatePending(words, at, event);
  }

  #isFoundArchived(): boolean {
    const { foundWords: row, foundAt: at } = this;
    if (!this.horizon!.covers(row, at)) return false;
    const state = isPending(row, at) ? this.stateOf(row, at) : PendingState.none;
    return this.horizon!.archives(row, at, state);
  }

  #locatePending(words: Uint32Array, at: number, event: number): IdStatus {
    const status = this.locateResident(words, at);
    if (status !== IdStatus.none || !this.evicted.mayContain(words, at)) return status;
    return this.#locateInBooks(this.lookUps.id(event, LookUpRole.pending), words, at);
  }

  /**
   * Finds the transfer whose booking timestamp is at `words[at]`. Returns whether it exists, and
   * points `foundWords` and `foundAt` at it. An evicted transfer must have been read from disk
   * beforehand, under `event`, the index in the Raft entry of the event that needs it.
   */
  locateRow(words: Uint32Array, at: number, event: number): boolean {
    if (this.needsRow(words, at)) {
      const row = this.lookUps.row(event);
      if (row === null) return false;
      this.foundWords = row;
      this.foundAt = 0;
      return true;
    }
    const { rows } = this;
    const timestamp = TransferRowWord.rowTimestamp;
    const serial = findRow(rows, rows.begin, timestamp, words[at]!, words[at + 1]!);
    if (serial < 0) return false;
    this.foundWords = rows.wordsOf(serial);
    this.foundAt = rows.offsetOf(serial);
    return true;
  }

  locateResident(words: Uint32Array, at: number): IdStatus {
    return this.#locateResident(this.#index.hashOf(words, at), words, at);
  }

  /**
   * Returns whether the pending transfer in `row` is still pending, or posted, voided or expired. A
   * post, void or expiry in memory overrides the state stored in the row.
   */
  stateOf(row: Uint32Array, at: number): PendingState {
    const resolved = this.resolved.stateOf(row, at + TransferRowWord.record);
    if (resolved !== PendingState.none) return resolved;
    const stored = row[at + TransferRowWord.pendingState]!;
    return stored === PendingState.none ? PendingState.pending : (stored as PendingState);
  }

  /**
   * Appends a row for a booked transfer whose id is new and has this hash, and returns the row's
   * serial number in `rows`. The caller must write all of its words immediately.
   */
  addRow(hash: number): number {
    const serial = this.rows.append();
    this.#index.add(hash, indexValue(IdStatus.row, serial));
    return serial;
  }

  /**
   * Rolls back the booked transfers from serial number `serial` on, for a chain of linked transfers
   * that has failed.
   */
  undoRows(serial: number): void {
    for (let undone = this.rows.end - 1; undone >= serial; undone -= 1) {
      this.#forget(undone);
    }
    this.rows.truncate(serial);
  }

  markFailed(id: Uint32Array, at: number, timestampLo: number, timestampHi: number): void {
    const serial = this.failedIds.append();
    const words = this.failedIds.wordsOf(serial);
    const row = this.failedIds.offsetOf(serial);
    copy(id, at, words, row + FailedIdRowWord.id);
    words[row + FailedIdRowWord.timestamp] = timestampLo;
    words[row + FailedIdRowWord.timestamp + 1] = timestampHi;
    words[row + FailedIdRowWord.timestamp + 2] = 0;
    words[row + FailedIdRowWord.timestamp + 3] = 0;
    this.#index.add(this.#index.hashOf(id, at), indexValue(IdStatus.failed, serial));
  }

  addOpen(hash: number, openSlot: OpenSlot): void {
    this.#index.add(hash, indexValue(IdStatus.open, openSlot));
  }

  /**
   * Turns an in-flight cross-unit transfer into a booked one: appends a row, and points the id's
   * hash table entry at it. Returns the row's serial number.
   */
  addRowOfOpen(hash: number, openSlot: OpenSlot): number {
    const serial = this.rows.append();
    const slot = this.#index.slotWith(hash, indexValue(IdStatus.open, openSlot));
    this.#index.replaceAt(slot, indexValue(IdStatus.row, serial));
    return serial;
  }

  /**
   * Removes the id of a cross-unit transfer that is no longer in flight. The id is free again
   * unless the caller then adds it as booked or as failed.
   */
  removeOpen(record: Uint32Array, at: number): void {
    this.#remove(record, at);
  }

  /**
   * Evicts the oldest booked transfers and failed ids while more than the limit are in memory. Only
   * those before the given serial numbers are evicted, because only they are on disk.
   */
  evict(rowsStored: number, failedIdsStored: number): void {
    const { rows, failedIds } = this;
    for (let excess = rows.count + failedIds.count - this.#residentMax; excess > 0;) {
      const mayDropFailedId = failedIds.begin < failedIdsStored;
      const most = Math.min(excess, rowsStored - rows.begin, TOUCHED_ROWS);
      const count = mayDropFailedId ? this.#rowsBeforeFailedId(most) : most;
      if (count > 0) this.#dropRows(count);
      else if (mayDropFailedId) this.#dropFailedId();
      else return;
      excess -= Math.max(count, 1);
    }
  }

  #locateResident(hash: number, words: Uint32Array, at: number): IdStatus {
    const slot = this.#slotOf(hash, words, at);
    return slot === NONE ? IdStatus.none : ((this.#index.valueAt(slot) >>> KIND_SHIFT) as IdStatus);
  }

  #remove(words: Uint32Array, at: number): void {
    this.#index.removeAt(this.#slotOf(this.#index.hashOf(words, at), words, at));
  }

  /**
   * Returns the id's hash table slot, or NONE. If it is found, `foundWords` and `foundAt` point at
   * its record.
   */
  #slotOf(hash: number, words: Uint32Array, at: number): number {
    const index = this.#index;
    let slot = index.first(hash);
    while (slot !== NONE) {
      this.#resolve(index.valueAt(slot));
      if (equal(this.foundWords, this.foundAt, words, at)) break;
      slot = index.next(hash, slot);
    }
    return slot;
  }

  /**
   * Points `foundWords` and `foundAt` at the record that a hash table value refers to: a booked or
   * in-flight transfer, or a failed id. All of them start with the id.
   */
  #resolve(value: number): void {
    const position = value & POSITION_MASK;
    const kind = value >>> KIND_SHIFT;
    if (kind === IdStatus.open) {
      this.foundWords = this.#open.pageOf(position as OpenSlot);
      this.foundAt = this.#open.offsetOf(position as OpenSlot) + OpenRowWord.record;
      return;
    }
    const ring = kind === IdStatus.row ? this.rows : this.failedIds;
    const serial = ring.begin + ((position - ring.begin) & POSITION_MASK);
    this.foundWords = ring.wordsOf(serial);
    this.foundAt = ring.offsetOf(serial);
  }

  /**
   * Counts, up to `most`, the booked transfers in memory that are older than the oldest failed id,
   * so that both kinds are evicted in order of age.
   */
  #rowsBeforeFailedId(most: number): number {
    let count = 0;
    while (count < most && this.#isBeforeFailedId(this.rows.begin + count)) count += 1;
    return count;
  }

  #isBeforeFailedId(serial: number): boolean {
    const row = this.rows.wordsOf(serial);
    const rowAt = this.rows.offsetOf(serial) + TransferRowWord.rowTimestamp;
    const failedIds = this.failedIds.wordsOf(this.failedIds.begin);
    const failedIdAt = this.failedIds.offsetOf(this.failedIds.begin) + FailedIdRowWord.timestamp;
    const rowHi = row[rowAt + 1]!;
    const failedHi = failedIds[failedIdAt + 1]!;
    return rowHi < failedHi || (rowHi === failedHi && row[rowAt]! < failedIds[failedIdAt]!);
  }

  /**
   * Evicts the `count` oldest booked transfers from memory. Their hash table slots are scattered,
   * so all are prefetched first to overlap the cache misses.
   */
  #dropRows(count: number): void {
    const { rows, evicted } = this;
    const index = this.#index;
    const hashes = this.#leavingHashes;
    const values = this.#leavingValues;
    const end = rows.begin + count;
    let ids = 0;
    for (let serial = rows.begin; serial < end; serial += 1) {
      const words = rows.wordsOf(serial);
      const at = rows.offsetOf(serial);
      this.resolved.forget(serial);
      if (!hasOwnId(words, at)) continue;
      evicted.add(words, at);
      hashes[ids] = index.hashOf(words, at);
      values[ids] = indexValue(IdStatus.row, serial);
      ids += 1;
    }
    evicted.addRows();
    let touched = 0;
    for (let i = 0; i < ids; i += 1) touched ^= index.touch(hashes[i]!);
    this.touched = touched;
    for (let i = 0; i < ids; i += 1) index.removeAt(index.slotWith(hashes[i]!, values[i]!));
    rows.dropThrough(end);
  }

  #dropFailedId(): void {
    const words = this.failedIds.wordsOf(this.failedIds.begin);
    const at = this.failedIds.offsetOf(this.failedIds.begin) + FailedIdRowWord.id;
    this.#remove(words, at);
    this.evicted.add(words, at);
    this.failedIds.dropOldest();
  }

  /**
   * Removes the hash table entries that point to a booked transfer: for its own id and, if it is a
   * post, void or expiry, for the id of its pending transfer.
   */
  #forget(serial: number): void {
    const row = this.rows.wordsOf(serial);
    const at = this.rows.offsetOf(serial);
    this.resolved.forget(serial);
    if (hasOwnId(row, at)) this.#remove(row, at);
  }

  #locateInBooks(result: LookUpResult, words: Uint32Array, at: number): IdStatus {
    if (result === null) return IdStatus.none;
    if (result === 'burnt') return IdStatus.failed;
    if (result === 'archived') return IdStatus.archived;
    for (let word = 0; word < 4; word += 1) {
      if (result[word] !== words[at + word])
        throw new InvariantError('a lookup returned a wrong id');
    }
    invariant(result.length === TRANSFER_ROW_WORDS, 'a lookup returned a row of a wrong width');
    this.foundWords = result;
    this.foundAt = TransferRowWord.record;
    return IdStatus.row;
  }
}

function indexValue(kind: IdStatus, position: number): number {
  return (kind << KIND_SHIFT) | (position & POSITION_MASK);
}
