import { type AccountHandle, NO_ACCOUNT, type OpenPlace } from '../handle.ts';
import { OPEN_HINTED_WORDS, OPEN_ROW_WORDS, RECORD_WORDS } from '../layout.ts';
import { copyRecord, copyWords } from '../words.ts';

const PAGE_SHIFT = 8;
const PAGE_ROWS = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ROWS - 1;
/** Words per slot of the pool: the row, its ordering hints, and the handles of its 2 accounts. */
const PLACE_WORDS = OPEN_HINTED_WORDS + 2;

/**
 * A slab allocator for the rows of open cross-unit transfers (crossings), with their in-memory
 * ordering hints. A row keeps its slot until it is released.
 */
export class OpenPool {
  readonly #pages: Uint32Array[] = [];
  #free: OpenPlace[] = [];
  #used = 0;

  get count(): number {
    return this.#used - this.#free.length;
  }

  get bytes(): number {
    return this.#pages.length * PAGE_ROWS * PLACE_WORDS * Uint32Array.BYTES_PER_ELEMENT;
  }

  take(): OpenPlace {
    const place = this.#free.pop() ?? (this.#used as OpenPlace);
    if (place === this.#used) {
      if (place >>> PAGE_SHIFT === this.#pages.length) {
        this.#pages.push(new Uint32Array(PAGE_ROWS * PLACE_WORDS));
      }
      this.#used += 1;
    }
    this.setAccounts(place, NO_ACCOUNT, NO_ACCOUNT);
    return place;
  }

  release(place: OpenPlace): void {
    this.#free.push(place);
  }

  pageOf(place: OpenPlace): Uint32Array {
    return this.#pages[place >>> PAGE_SHIFT]!;
  }

  offsetOf(place: OpenPlace): number {
    return (place & PAGE_MASK) * PLACE_WORDS;
  }

  /** Copies the row to `to[at]`, without its in-memory ordering hints. */
  copyRow(place: OpenPlace, to: Uint32Array, at: number): void {
    const page = this.pageOf(place);
    const row = this.offsetOf(place);
    copyRecord(page, row, to, at);
    copyWords(page, row + RECORD_WORDS, to, at + RECORD_WORDS, OPEN_ROW_WORDS - RECORD_WORDS);
  }

  /** Prefetches the row into the CPU cache. */
  touch(place: OpenPlace): number {
    const page = this.pageOf(place);
    const row = this.offsetOf(place);
    return page[row]! ^ page[row + 16]! ^ page[row + 32]! ^ page[row + PLACE_WORDS - 1]!;
  }

  /**
   * Returns the account on which the debit or credit side is earmarked (reserved), or NO_ACCOUNT.
   */
  accountOf(place: OpenPlace, isDebit: boolean): AccountHandle {
    const at = this.offsetOf(place) + OPEN_HINTED_WORDS + (isDebit ? 0 : 1);
    return (this.pageOf(place)[at]! | 0) as AccountHandle;
  }

  setAccounts(place: OpenPlace, debit: AccountHandle, credit: AccountHandle): void {
    const page = this.pageOf(place);
    const at = this.offsetOf(place) + OPEN_HINTED_WORDS;
    page[at] = debit;
    page[at + 1] = credit;
  }
}
