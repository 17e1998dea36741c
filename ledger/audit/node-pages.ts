/**
 * Log2 of the maximum number of nodes per page. Paging bounds how much is copied when the array
 * grows.
 */
const PAGE_SHIFT = 10;
const PAGE_NODES = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_NODES - 1;

/**
 * A growable, paged array of fixed-size items: the nodes of one tree level, or any per-account
 * data.
 */
export class NodePages {
  readonly #nodeWords: number;
  readonly #pages: Uint32Array[] = [];
  #count = 0;

  constructor(nodeWords: number) {
    this.#nodeWords = nodeWords;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#pages.reduce((bytes, { byteLength }) => bytes + byteLength, 0);
  }

  pageOf(node: number): Uint32Array {
    return this.#pages[node >>> PAGE_SHIFT]!;
  }

  offsetOf(node: number): number {
    return (node & PAGE_MASK) * this.#nodeWords;
  }

  /** Grows the array to at least `count` nodes. */
  grow(count: number): void {
    while (this.#count < count) {
      const at = this.offsetOf(this.#count);
      if (at === 0) this.#pages.push(new Uint32Array(this.#nodeWords));
      const page = this.#pages.at(-1)!;
      if (at === page.length) {
        const grown = new Uint32Array(Math.min(page.length * 2, PAGE_NODES * this.#nodeWords));
        grown.set(page);
        this.#pages[this.#pages.length - 1] = grown;
      }
      this.#count += 1;
    }
  }
}
