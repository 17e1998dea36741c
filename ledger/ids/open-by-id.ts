import { claimedWordOf, crossingKindOf } from '../crossing-kind.ts';
import type { OpenSlot } from '../handle.ts';
import { OpenRowWord } from '../layout.ts';
import { equal } from '../u128.ts';
import { IdIndex, NONE } from './index.ts';
import type { OpenPool } from './open-pool.ts';

/**
 * A set of the ids that in-flight cross-unit operations have locked. A post, void or expiry locks
 * the id of its pending transfer, and the creation of an account locks the account's id.
 */
export class OpenById {
  readonly #index: IdIndex;
  readonly #open: OpenPool;

  constructor(hashSeed: number, open: OpenPool) {
    this.#index = new IdIndex(hashSeed);
    this.#open = open;
  }

  get isEmpty(): boolean {
    return this.#index.size === 0;
  }

  add(openSlot: OpenSlot): void {
    this.#index.add(this.#hashOf(openSlot), openSlot + 1);
  }

  remove(openSlot: OpenSlot): void {
    this.#index.removeAt(this.#index.slotWith(this.#hashOf(openSlot), openSlot + 1));
  }

  has(id: Uint32Array, at: number): boolean {
    return !this.isEmpty && this.#slotOf(id, at) !== NONE;
  }

  #hashOf(openSlot: OpenSlot): number {
    return this.#index.hashOf(this.#open.pageOf(openSlot), this.#idAt(openSlot));
  }

  #slotOf(id: Uint32Array, at: number): number {
    const hash = this.#index.hashOf(id, at);
    let slot = this.#index.first(hash);
    while (slot !== NONE) {
      const openSlot = (this.#index.valueAt(slot) - 1) as OpenSlot;
      if (equal(this.#open.pageOf(openSlot), this.#idAt(openSlot), id, at)) break;
      slot = this.#index.next(hash, slot);
    }
    return slot;
  }

  #idAt(openSlot: OpenSlot): number {
    const row = this.#open.offsetOf(openSlot);
    const kind = crossingKindOf(this.#open.pageOf(openSlot), row);
    return row + OpenRowWord.record + claimedWordOf(kind);
  }
}
