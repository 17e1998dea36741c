import { invariant } from '../invariant.ts';

const CHUNK_SHIFT = 12;
const CHUNK_ROWS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_ROWS - 1;
/**
 * Maximum number of emptied chunks (4,096 rows each) that are kept for reuse. The largest batch of
 * transfers that is written to SQLite fills 13 chunks, and may afterwards be evicted all at once.
 */
const SPARES_MAX = 16;

/** Allocates an array of `words` words, whose content may be uninitialized. */
export type AllocateWords = (words: number) => Uint32Array;

/**
 * A FIFO queue of fixed-width packed rows, addressed by serial number. Rows are stored in chunks,
 * so that growth copies nothing.
 */
export class RowRing {
  readonly #rowWords: number;
  #chunks: Uint32Array[] = [];
  /** Serial number of the first row of the first chunk. */
  #base = 0;
  #begin = 0;
  #end = 0;
  /**
   * Recently dropped chunks, kept for reuse so that the steady state allocates nothing: fresh
   * memory costs more than writing the rows.
   */
  readonly #spares: Uint32Array[] = [];

  constructor(rowWords: number) {
    this.#rowWords = rowWords;
  }

  /** Serial number of the oldest row. Rows are numbered from 0, and keep their number. */
  get begin(): number {
    return this.#begin;
  }

  /** Serial number that the next row will get. */
  get end(): number {
    return this.#end;
  }

  get count(): number {
    return this.#end - this.#begin;
  }

  get bytes(): number {
    const chunks = this.#chunks.length + this.#spares.length;
    return chunks * CHUNK_ROWS * this.#rowWords * Uint32Array.BYTES_PER_ELEMENT;
  }

  /** Adds a row and returns its serial. Its words are undefined until they are written. */
  append(): number {
    const serial = this.#end;
    const chunk = (serial - this.#base) >>> CHUNK_SHIFT;
    if (chunk === this.#chunks.length) {
      this.#chunks.push(this.#spares.pop() ?? new Uint32Array(CHUNK_ROWS * this.#rowWords));
    }
    this.#end = serial + 1;
    return serial;
  }

  wordsOf(serial: number): Uint32Array {
    return this.#chunks[(serial - this.#base) >>> CHUNK_SHIFT]!;
  }

  offsetOf(serial: number): number {
    return ((serial - this.#base) & CHUNK_MASK) * this.#rowWords;
  }

  /** Returns a copy of the rows from `serial` to the newest. */
  copyFrom(
    serial: number,
    allocate: AllocateWords = (words) => new Uint32Array(words),
  ): Uint32Array {
    invariant(
      serial >= this.#begin && serial <= this.#end,
      'rows were dropped before their write-back',
    );
    const rows = allocate((this.#end - serial) * this.#rowWords);
    let to = 0;
    while (serial < this.#end) {
      const from = this.offsetOf(serial);
      const inChunk = CHUNK_ROWS - from / this.#rowWords;
      const count = Math.min(inChunk, this.#end - serial);
      rows.set(this.wordsOf(serial).subarray(from, from + count * this.#rowWords), to);
      to += count * this.#rowWords;
      serial += count;
    }
    return rows;
  }

  /** Drops the newest rows, from `serial` on. */
  truncate(serial: number): void {
    invariant(serial >= this.#begin && serial <= this.#end, 'rows to roll back are missing');
    this.#end = serial;
    const chunks = (serial - this.#base + CHUNK_MASK) >>> CHUNK_SHIFT;
    this.#chunks.length = Math.min(this.#chunks.length, Math.max(1, chunks));
  }

  dropThrough(serial: number): void {
    while (this.#begin < serial) this.dropOldest();
  }

  dropOldest(): void {
    invariant(this.#begin < this.#end, 'there is no row to drop');
    this.#begin += 1;
    if (this.#begin - this.#base === CHUNK_ROWS) {
      const dropped = this.#chunks.shift()!;
      if (this.#spares.length < SPARES_MAX) this.#spares.push(dropped);
      this.#base = this.#begin;
    }
  }
}
