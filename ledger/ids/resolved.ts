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
 * Index from a pending transfer's id to the in-memory row that posted, voided or expired it. Once
 * that row is evicted, the pending transfer's own row in the books has the outcome.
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
   * Returns how a row in memory has resolved the pending transfer with this id, or
   * `PendingState.none` if none has.
   */
  stateOf(id: Uint32Array, at: number): PendingState {
    const slot = this.#slotOf(id, at);
    if (slot === NONE) return PendingState.none;
    const serial = this.#serialOf(this.#index.valueAt(slot));
    return resolution(this.#rows.wordsOf(serial), this.#rows.offsetOf(serial));
  }

  /**
   * Adds a row that resolves a pending transfer. Within a linked chain that is rolled back, 2 rows
   * may resolve the same one.
   */
  add(serial: number): void {
    const row = this.#rows.wordsOf(serial);
    const at = this.#rows.offsetOf(serial);
    const hash = this.#index.hashOf(row, at + resolvedIdWord(row, at));
    this.#index.add(hash, indexValue(serial));
  }

  /**
   * Removes a row that is evicted or rolled back. Does nothing if the row resolved no pending
   * transfer.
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

/** Returns how the row resolves a pending transfer, or `PendingState.none` if it resolves none. */
function resolution(row: Uint32Array, at: number): PendingState {
  if (isExpiry(row, at)) return PendingState.expired;
  if (!resolvesPending(row, at)) return PendingState.none;
  return isPost(row, at) ? PendingState.posted : PendingState.voided;
}

/**
 * Returns the word offset of the resolved transfer's id in a row. An expiry's row has the pending
 * transfer's own record.
 */
function resolvedIdWord(row: Uint32Array, at: number): number {
  return isExpiry(row, at) ? TransferWord.id : TransferWord.pendingId;
}
