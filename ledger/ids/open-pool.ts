import type { OpenPlace } from '../handle.ts';
import { OPEN_NOTED_WORDS, OPEN_ROW_WORDS } from '../layout.ts';

const PAGE_SHIFT = 8;
const PAGE_ROWS = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ROWS - 1;

/** The pool has the rows of open crossings, with their notes. A row keeps its place until it is released. */
export class OpenPool {
  readonly #pages: Uint32Array[] = [];
  #free: OpenPlace[] = [];
  #used = 0;

  get count(): number {
    return this.#used - this.#free.length;
  }

  get bytes(): number {
    return this.#pages.length * PAGE_ROWS * OPEN_NOTED_WORDS * Uint32Array.BYTES_PER_ELEMENT;
  }

  take(): OpenPlace {
    const place = this.#free.pop() ?? (this.#used as OpenPlace);
    if (place === this.#used) {
      if (place >>> PAGE_SHIFT === this.#pages.length) {
        this.#pages.push(new Uint32Array(PAGE_ROWS * OPEN_NOTED_WORDS));
      }
      this.#used += 1;
    }
    return place;
  }

  release(place: OpenPlace): void {
    this.#free.push(place);
  }

  pageOf(place: OpenPlace): Uint32Array {
    return this.#pages[place >>> PAGE_SHIFT]!;
  }

  offsetOf(place: OpenPlace): number {
    return (place & PAGE_MASK) * OPEN_NOTED_WORDS;
  }

  copyOf(place: OpenPlace, words = OPEN_ROW_WORDS): Uint32Array {
    const at = this.offsetOf(place);
    return this.pageOf(place).slice(at, at + words);
  }
}
