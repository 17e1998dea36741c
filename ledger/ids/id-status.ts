/**
 * A unit must never book a transfer's id twice, however long ago it was used, and it has more ids
 * than fit into memory. This folder tells apply what is known of an id, mostly without the disk. An
 * id is new, or that of a booked row, or that of an open crossing, or burnt: its transfer failed
 * for a reason that may pass, and must not succeed on a retry.
 *
 * Recent rows and burnt ids lie in rings (row-ring.ts) under one hash index (index.ts). They leave
 * memory oldest first, and only once the books have them, so memory and books together always know
 * every id. resolved.ts tells which pending transfers the rows in memory have ended, which the
 * books may not know yet.
 *
 * An id that is not in memory may be in the books (left.ts). It is not if it is greater than all
 * ids that have left, which is the usual case for ids that ascend with time. If many ids come in
 * another order, a Bloom filter of all ids is filled from the books, a slice at a time (filter.ts).
 * Both tests may say "maybe" of a new id, but never "no" of one that has left. So they decide only
 * what is looked up, and replicas may differ in them.
 *
 * For each "maybe" the books are asked before the entry is applied (look-up.ts). No id may leave
 * memory between that question and the end of the entry. If apply needs an answer that was not
 * asked for, it throws rather than take the id for new.
 *
 * Behind a horizon (horizon.ts) the answer must not depend on how much a replica has deleted. So an
 * id that is retired, or whose row is archived, counts as such even if the row is found.
 *
 * The indexes grow a few slots with each change, so that no entry waits for a rehash, and are
 * seeded, so that a client can't choose ids that collide.
 */
import type { OpenPlace } from '../handle.ts';
import type { Horizon } from '../horizon.ts';
import { InvariantError, invariant } from '../invariant.ts';
import {
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  OpenRowWord,
  PendingState,
  RuleVersion,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { hasOwnId, resolvesPending } from '../row-kind.ts';
import { copy, equal } from '../u128.ts';
import { IdIndex, NONE } from './index.ts';
import { type IdFilterOptions, LeftIds } from './left.ts';
import { type LookUpResult, LookUpRole, LookUps } from './look-up.ts';
import { OpenById } from './open-by-id.ts';
import type { OpenPool } from './open-pool.ts';
import { ResolvedIds } from './resolved.ts';
import { RowRing } from './row-ring.ts';
import { findRow } from './row-search.ts';

/** The row of an `archived` id is behind the horizon, and nothing is known of a `retired` one. */
export const IdStatus = { none: 0, row: 1, failed: 2, open: 3, archived: 4, retired: 5 } as const;
export type IdStatus = (typeof IdStatus)[keyof typeof IdStatus];

const KIND_SHIFT = 30;
const PLACE_MASK = (1 << KIND_SHIFT) - 1;
/** Rows leave memory in groups of this size, whose slots are brought into the cache together. */
const TOUCHED_ROWS = 64;

/**
 * Memory knows transfer ids and the rows behind them. Rows and burnt ids stay until the books have
 * them and there are too many; open crossings stay as long as they are open. An id that isn't here
 * is new if it is greater than every id that ever left; else the caller of `apply` has looked it up
 * in the books.
 */
export class KnownIds {
  readonly rows = new RowRing(TRANSFER_ROW_WORDS);
  readonly burnt = new RowRing(FAILED_ID_ROW_WORDS);
  readonly lookUps = new LookUps();
  readonly resolved: ResolvedIds;
  /** Open searches have not found these pending transfers (doubt.ts), which must wait for them. */
  readonly searched: OpenById;
  readonly #index: IdIndex;
  readonly #open: OpenPool;
  readonly #residentMax: number;
  /** These ids left memory for the books. */
  readonly left: LeftIds;
  horizon: Horizon | null = null;

  /** `locate` sets this for a row or an open crossing: the record lies here. */
  foundWords: Uint32Array = new Uint32Array(0);
  foundAt = 0;
  /** `locate` sets this to the hash of the id, for `addRow`. */
  hash = 0;
  /** The compiler would drop reads that only fill the cache, if they had no use. */
  touched = 0;
  readonly #leavingHashes = new Int32Array(TOUCHED_ROWS);
  readonly #leavingValues = new Int32Array(TOUCHED_ROWS);

  constructor(hashSeed: number, residentMax: number, filter: IdFilterOptions, open: OpenPool) {
    this.left = new LeftIds(hashSeed, filter);
    this.#index = new IdIndex(hashSeed);
    this.resolved = new ResolvedIds(hashSeed, this.rows);
    this.searched = new OpenById(hashSeed, open);
    this.#open = open;
    this.#residentMax = residentMax;
  }

  get bytes(): number {
    const { rows, burnt, resolved, left } = this;
    return this.#index.bytes + resolved.bytes + rows.bytes + burnt.bytes + left.bytes;
  }

  hashOf(words: Uint32Array, at: number): number {
    return this.#index.hashOf(words, at);
  }

  /**
   * Memory and the order of ids may settle what is known of an id; then this is false. An open
   * crossing does not settle it: the entry may first complete it, and so forget its id, and then
   * use the id again.
   */
  needsLookUp(words: Uint32Array, at: number): boolean {
    const mayHaveLeft = this.left.mayContain(words, at);
    this.left.note(mayHaveLeft);
    if (!mayHaveLeft) return false;
    const known = this.locateResident(words, at);
    return known === IdStatus.none || known === IdStatus.open;
  }

  /** The row with this timestamp (two words), if there is one, has left memory. */
  needsRow(words: Uint32Array, at: number): boolean {
    const { rows } = this;
    if (!this.left.some || rows.count === 0) return this.left.some;
    const oldest = rows.wordsOf(rows.begin);
    const oldestAt = rows.offsetOf(rows.begin) + TransferRowWord.rowTimestamp;
    const hi = words[at + 1]!;
    return (
      hi < oldest[oldestAt + 1]! || (hi === oldest[oldestAt + 1] && words[at]! < oldest[oldestAt]!)
    );
  }

  /** Reads where an id with this hash would stand, so that it is in the cache when it is needed. */
  touchSlot(hash: number): number {
    return this.#index.touch(hash);
  }

  /** Tells what is known of the id of event number `event` of the entry; its hash is at hand. */
  locate(hash: number, words: Uint32Array, at: number, event: number, rules: number): IdStatus {
    this.hash = hash;
    if (this.horizon === null) return this.#locate(hash, words, at, event, rules);
    if (this.horizon.retires(words, at)) return IdStatus.retired;
    const known = this.#locate(hash, words, at, event, rules);
    return known === IdStatus.row && this.#isFoundArchived() ? IdStatus.archived : known;
  }

  #locate(hash: number, words: Uint32Array, at: number, event: number, rules: number): IdStatus {
    const known = this.#locateResident(hash, words, at);
    if (known !== IdStatus.none) return known;
    const isSearched = this.searched.has(words, at);
    // Under older rules a search hid a burnt id, but only from a replica whose memory it had left.
    if (isSearched && rules < RuleVersion.arbiter) return IdStatus.open;
    const stored = this.left.mayContain(words, at)
      ? this.#locateInBooks(this.lookUps.id(event, LookUpRole.own), words, at)
      : IdStatus.none;
    return stored === IdStatus.none && isSearched ? IdStatus.open : stored;
  }

  /** Tells what is known of the pending transfer that event number `event` names. */
  locatePending(words: Uint32Array, at: number, event: number): IdStatus {
    const known = this.#locatePending(words, at, event);
    if (this.horizon === null || known === IdStatus.open) return known;
    if (known === IdStatus.row) return this.#isFoundArchived() ? IdStatus.archived : known;
    return this.horizon.retires(words, at) ? IdStatus.archived : known;
  }

  /**
   * Does `locatePending` for an event whose own id has been found in the row at `s` of `stored`. A
   * pending transfer stays for as long as the row that resolved it is not behind the horizon.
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
    const isPending = (row[at + TransferWord.codeAndFlags]! & (TransferFlag.pending << 16)) !== 0;
    return this.horizon!.archives(row, at, isPending ? this.stateOf(row, at) : PendingState.none);
  }

  #locatePending(words: Uint32Array, at: number, event: number): IdStatus {
    const known = this.locateResident(words, at);
    if (known !== IdStatus.none || !this.left.mayContain(words, at)) return known;
    return this.#locateInBooks(this.lookUps.id(event, LookUpRole.pending), words, at);
  }

  /**
   * Finds the row with this timestamp if there is one. `needsRow` told before whether the books
   * were to be asked.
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
   * Tells what became of the pending transfer of a row. A row of the books brings its state along.
   */
  stateOf(row: Uint32Array, at: number): PendingState {
    const resolved = this.resolved.stateOf(row, at + TransferRowWord.record);
    if (resolved !== PendingState.none) return resolved;
    const own = row[at + TransferRowWord.pendingState]!;
    return own === PendingState.none ? PendingState.pending : (own as PendingState);
  }

  /** Adds a row whose id is new, with the id's hash. The caller writes all of its words at once. */
  addRow(hash: number): number {
    const serial = this.rows.append();
    this.#index.add(hash, indexValue(IdStatus.row, serial));
    return serial;
  }

  /** Drops the newest rows, from this serial on, because their chain is undone. */
  undoRows(serial: number): void {
    for (let undone = this.rows.end - 1; undone >= serial; undone -= 1) {
      this.#forget(undone);
    }
    this.rows.truncate(serial);
  }

  markFailed(id: Uint32Array, at: number, timestampLo: number, timestampHi: number): void {
    const serial = this.burnt.append();
    const words = this.burnt.wordsOf(serial);
    const row = this.burnt.offsetOf(serial);
    copy(id, at, words, row + FailedIdRowWord.id);
    words[row + FailedIdRowWord.timestamp] = timestampLo;
    words[row + FailedIdRowWord.timestamp + 1] = timestampHi;
    words[row + FailedIdRowWord.timestamp + 2] = 0;
    words[row + FailedIdRowWord.timestamp + 3] = 0;
    this.#index.add(this.#index.hashOf(id, at), indexValue(IdStatus.failed, serial));
  }

  addOpen(hash: number, place: OpenPlace): void {
    this.#index.add(hash, indexValue(IdStatus.open, place));
  }

  /** Does `removeOpen` and `addRow` at once. */
  addRowOfOpen(hash: number, place: OpenPlace): number {
    const serial = this.rows.append();
    const slot = this.#index.slotWith(hash, indexValue(IdStatus.open, place));
    this.#index.replaceAt(slot, indexValue(IdStatus.row, serial));
    return serial;
  }

  /**
   * The crossing with this id has its outcome. Unless that adds the id again, the id may be used
   * again.
   */
  removeOpen(record: Uint32Array, at: number): void {
    this.#remove(record, at);
  }

  /**
   * Drops the oldest rows and burnt ids that the books have, up to these serials, while there are
   * too many.
   */
  evict(rowsStored: number, failedIdsStored: number): void {
    const { rows, burnt } = this;
    for (let excess = rows.count + burnt.count - this.#residentMax; excess > 0; ) {
      const mayDropFailedId = burnt.begin < failedIdsStored;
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

  /** Leaves foundWords and foundAt at what the slot leads to. */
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
   * Finds where the id behind an index value lies: at the start of a transfer record or of a burnt
   * row.
   */
  #resolve(value: number): void {
    const place = value & PLACE_MASK;
    const kind = value >>> KIND_SHIFT;
    if (kind === IdStatus.open) {
      this.foundWords = this.#open.pageOf(place as OpenPlace);
      this.foundAt = this.#open.offsetOf(place as OpenPlace) + OpenRowWord.record;
      return;
    }
    const ring = kind === IdStatus.row ? this.rows : this.burnt;
    const serial = ring.begin + ((place - ring.begin) & PLACE_MASK);
    this.foundWords = ring.wordsOf(serial);
    this.foundAt = ring.offsetOf(serial);
  }

  /** Counts the rows that are older than the oldest burnt id, up to `most`. */
  #rowsBeforeFailedId(most: number): number {
    let count = 0;
    while (count < most && this.#isBeforeFailedId(this.rows.begin + count)) count += 1;
    return count;
  }

  #isBeforeFailedId(serial: number): boolean {
    const row = this.rows.wordsOf(serial);
    const rowAt = this.rows.offsetOf(serial) + TransferRowWord.rowTimestamp;
    const burnt = this.burnt.wordsOf(this.burnt.begin);
    const failedIdAt = this.burnt.offsetOf(this.burnt.begin) + FailedIdRowWord.timestamp;
    const rowHi = row[rowAt + 1]!;
    const failedHi = burnt[failedIdAt + 1]!;
    return rowHi < failedHi || (rowHi === failedHi && row[rowAt]! < burnt[failedIdAt]!);
  }

  /** The slots of rows lie anywhere in the index, so the processor waits for many side by side. */
  #dropRows(count: number): void {
    const { rows, left } = this;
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
      left.add(words, at);
      hashes[ids] = index.hashOf(words, at);
      values[ids] = indexValue(IdStatus.row, serial);
      ids += 1;
    }
    left.addRows();
    let touched = 0;
    for (let i = 0; i < ids; i += 1) touched ^= index.touch(hashes[i]!);
    this.touched = touched;
    for (let i = 0; i < ids; i += 1) index.removeAt(index.slotWith(hashes[i]!, values[i]!));
    rows.dropThrough(end);
  }

  #dropFailedId(): void {
    const words = this.burnt.wordsOf(this.burnt.begin);
    const at = this.burnt.offsetOf(this.burnt.begin) + FailedIdRowWord.id;
    this.#remove(words, at);
    this.left.add(words, at);
    this.burnt.dropOldest();
  }

  /** The row's id, and the id of what it resolved, lead to it no longer. */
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
      if (result[word] !== words[at + word]) throw new InvariantError('the books found another id');
    }
    invariant(result.length === TRANSFER_ROW_WORDS, 'the books found a row of another width');
    this.foundWords = result;
    this.foundAt = TransferRowWord.record;
    return IdStatus.row;
  }
}

function indexValue(kind: IdStatus, place: number): number {
  return (kind << KIND_SHIFT) | (place & PLACE_MASK);
}
