import { type AccountHandle, NO_ACCOUNT, type OpenSlot } from '../handle.ts';
import { OPEN_HINTED_WORDS, OPEN_ROW_WORDS, RECORD_WORDS } from '../layout.ts';
import { copyRecord, copyWords } from '../words.ts';

const PAGE_SHIFT = 8;
const PAGE_ROWS = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ROWS - 1;
/**
 * Size in 32-bit words of the pool's slot for one in-flight cross-unit transfer. A slot has the row
 * that is stored on disk, followed by data kept only in memory: 3 words for scheduling, and
 * references to the transfer's 2 accounts.
 */
const SLOT_WORDS = OPEN_HINTED_WORDS + 2;

/**
 * A slab allocator for the packed rows of cross-unit transfers that are in flight, between prepare
 * and commit. A row keeps its slot until it is released.
 */
export class OpenPool {
  readonly #pages: Uint32Array[] = [];
  #free: OpenSlot[] = [];
  #used = 0;

  get count(): number {
    return this.#used - this.#free.length;
  }

  get bytes(): number {
    return this.#pages.length * PAGE_ROWS * SLOT_WORDS * Uint32Array.BYTES_PER_ELEMENT;
  }

  take(): OpenSlot {
    const slot = this.#free.pop() ?? (this.#used as OpenSlot);
    if (slot === this.#used) {
      if (slot >>> PAGE_SHIFT === this.#pages.length) {
        this.#pages.push(new Uint32Array(PAGE_ROWS * SLOT_WORDS));
      }
      this.#used += 1;
    }
    this.setAccounts(slot, NO_ACCOUNT, NO_ACCOUNT);
    return slot;
  }

  release(slot: OpenSlot): void {
    this.#free.push(slot);
  }

  pageOf(slot: OpenSlot): Uint32Array {
    return this.#pages[slot >>> PAGE_SHIFT]!;
  }

  offsetOf(slot: OpenSlot): number {
    return (slot & PAGE_MASK) * SLOT_WORDS;
  }

  /**
   * Copies the in-flight transfer's row to `to[at]` as it is stored on disk, without the trailing
   * words that exist only in memory.
   */
  copyRow(slot: OpenSlot, to: Uint32Array, at: number): void {
    const page = this.pageOf(slot);
    const row = this.offsetOf(slot);
    copyRecord(page, row, to, at);
    copyWords(page, row + RECORD_WORDS, to, at + RECORD_WORDS, OPEN_ROW_WORDS - RECORD_WORDS);
  }

  /** Prefetches the row into the CPU cache. */
  touch(slot: OpenSlot): number {
    const page = this.pageOf(slot);
    const row = this.offsetOf(slot);
    return page[row]! ^ page[row + 16]! ^ page[row + 32]! ^ page[row + SLOT_WORDS - 1]!;
  }

  /**
   * Returns the account on which the in-flight cross-unit transfer has reserved its amount for the
   * debit or the credit side, or NO_ACCOUNT.
   */
  accountOf(slot: OpenSlot, isDebit: boolean): AccountHandle {
    const at = this.offsetOf(slot) + OPEN_HINTED_WORDS + (isDebit ? 0 : 1);
    return (this.pageOf(slot)[at]! | 0) as AccountHandle;
  }

  setAccounts(slot: OpenSlot, debit: AccountHandle, credit: AccountHandle): void {
    const page = this.pageOf(slot);
    const at = this.offsetOf(slot) + OPEN_HINTED_WORDS;
    page[at] = debit;
    page[at + 1] = credit;
  }
}
