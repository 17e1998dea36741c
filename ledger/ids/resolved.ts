import { isPost } from '../fields.ts';
import { invariant } from '../invariant.ts';
import { PendingState, TransferWord } from '../layout.ts';
import { isExpiry, resolvesPending } from '../row-kind.ts';
import { equal } from '../u128.ts';
import { IdIndex, NONE } from './index.ts';
import type { RowRing } from './row-ring.ts';

/**
 * Modulus for storing row serial numbers, which can exceed 2^32, in the 32-bit index. Fewer rows
 * than this are ever in memory.
 */
const SERIAL_MOD = 0x4000_0000;

/**
 * Index from a pending transfer's id to the post, void or expiry in memory that ended it. Once that
 * is evicted, the pending transfer's own row on disk has the outcome.
 */
export class ResolvedIds {
  readonly #rows: RowRing;
  readonly #index: IdIndex;

  constructor(hashSeed: number, rows: RowRing) {
    this.#rows = rows;
    this.#index = new IdIndex(hashSeed);
  }

  get bytes(): number {
    return this.#index.bytes;
  }

  /**
   * Returns whether a booking that is still in memory has posted, voided or expired the pending
   * transfer with this id, or `PendingState.none` if none has.
   */
  stateOf(id: Uint32Array, at: number): PendingState {
    const slot = this.#slotOf(id, at);
    if (slot === NONE) return PendingState.none;
    const serial = this.#serialOf(this.#index.valueAt(slot));
    return resolution(this.#rows.wordsOf(serial), this.#rows.offsetOf(serial));
  }

  /**
   * Indexes the post, void or expiry with this serial number under its pending transfer's id. While
   * a failing chain of linked transfers is not yet rolled back, 2 of them may have the same pending
   * transfer.
   */
  add(serial: number): void {
    const row = this.#rows.wordsOf(serial);
    const at = this.#rows.offsetOf(serial);
    const hash = this.#index.hashOf(row, at + resolvedIdWord(row, at));
    this.#index.add(hash, indexValue(serial));
  }

  /**
   * Removes a booked transfer that is evicted or rolled back from the index. Does nothing unless it
   * is a post, void or expiry.
   */
  forget(serial: number): void {
    const row = this.#rows.wordsOf(serial);
    const at = this.#rows.offsetOf(serial);
    if (resolution(row, at) === PendingState.none) return;
    const index = this.#index;
    const hash = index.hashOf(row, at + resolvedIdWord(row, at));
    const slot = index.slotWith(hash, indexValue(serial));
    if (slot !== NONE) index.removeAt(slot);
  }

  #slotOf(id: Uint32Array, at: number): number {
    const index = this.#index;
    const hash = index.hashOf(id, at);
    let slot = index.first(hash);
    while (slot !== NONE && !this.#resolves(index.valueAt(slot), id, at)) {
      slot = index.next(hash, slot);
    }
    return slot;
  }

  #resolves(value: number, id: Uint32Array, at: number): boolean {
    const serial = this.#serialOf(value);
    const row = this.#rows.wordsOf(serial);
    const rowAt = this.#rows.offsetOf(serial);
    return equal(row, rowAt + resolvedIdWord(row, rowAt), id, at);
  }

  #serialOf(value: number): number {
    const begin = this.#rows.begin;
    const ahead = (value - 1 - (begin % SERIAL_MOD) + SERIAL_MOD) % SERIAL_MOD;
    const serial = begin + ahead;
    invariant(serial < this.#rows.end, 'a resolved id leads to a row that is gone');
    return serial;
  }
}

function indexValue(serial: number): number {
  return 1 + (serial % SERIAL_MOD);
}

/**
 * Returns whether the booked row has posted, voided or expired a pending transfer, or
 * `PendingState.none` if it has done none of these.
 */
function resolution(row: Uint32Array, at: number): PendingState {
  if (isExpiry(row, at)) return PendingState.expired;
  if (!resolvesPending(row, at)) return PendingState.none;
  return isPost(row, at) ? PendingState.posted : PendingState.voided;
}

/**
 * Returns the word offset of the pending transfer's id in the row of a post, void or expiry. An
 * expiry's row repeats the pending transfer, so there it is the row's own id.
 */
function resolvedIdWord(row: Uint32Array, at: number): number {
  return isExpiry(row, at) ? TransferWord.id : TransferWord.pendingId;
}
