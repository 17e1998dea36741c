import { invariant } from '../invariant.ts';
import { PendingState, TransferFlag, TransferWord } from '../layout.ts';
import { isExpiry, resolvesPending } from '../row-kind.ts';
import { equal } from '../u128.ts';
import { IdIndex, NONE } from './index.ts';
import type { RowRing } from './row-ring.ts';

/**
 * Serials are counted past 2^32 but an index takes words. Fewer rows than this are ever in memory.
 */
const PLACE_END = 0x4000_0000;

/**
 * This leads from a pending transfer's id to the row that resolved it, as long as that row is in
 * memory. What left memory is in the books, and there the pending transfer's own row says what
 * became of it.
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

  /** Returns PendingState.none if nothing in memory has resolved the transfer. */
  stateOf(id: Uint32Array, at: number): PendingState {
    const slot = this.#slotOf(id, at);
    if (slot === NONE) return PendingState.none;
    const serial = this.#serialOf(this.#index.valueAt(slot));
    return resolution(this.#rows.wordsOf(serial), this.#rows.offsetOf(serial));
  }

  /**
   * Adds a row that resolves a pending transfer. Within a chain that is undone two rows may resolve
   * the same one.
   */
  add(serial: number): void {
    const row = this.#rows.wordsOf(serial);
    const at = this.#rows.offsetOf(serial);
    const hash = this.#index.hashOf(row, at + resolvedIdWord(row, at));
    this.#index.add(hash, placeOf(serial));
  }

  /** Forgets a row that leaves memory. One that resolved nothing was never added. */
  forget(serial: number): void {
    const row = this.#rows.wordsOf(serial);
    const at = this.#rows.offsetOf(serial);
    if (resolution(row, at) === PendingState.none) return;
    const index = this.#index;
    const hash = index.hashOf(row, at + resolvedIdWord(row, at));
    const slot = index.slotWith(hash, placeOf(serial));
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
    const ahead = (value - 1 - (begin % PLACE_END) + PLACE_END) % PLACE_END;
    const serial = begin + ahead;
    invariant(serial < this.#rows.end, 'a resolved id leads to a row that is gone');
    return serial;
  }
}

function placeOf(serial: number): number {
  return 1 + (serial % PLACE_END);
}

/**
 * Tells how the row resolves the pending transfer that it names, and PendingState.none if it
 * doesn't.
 */
function resolution(row: Uint32Array, at: number): PendingState {
  if (isExpiry(row, at)) return PendingState.expired;
  if (!resolvesPending(row, at)) return PendingState.none;
  const flags = row[at + TransferWord.codeAndFlags]! >>> 16;
  return (flags & TransferFlag.postPendingTransfer) !== 0
    ? PendingState.posted
    : PendingState.voided;
}

/** An expiry's record is the pending transfer's own. */
function resolvedIdWord(row: Uint32Array, at: number): number {
  return isExpiry(row, at) ? TransferWord.id : TransferWord.pendingId;
}
