import { invariant } from './invariant.ts';
import { WORD_BYTES } from './layout.ts';

const LENGTH_MIN = 64;

export const NO_WORDS = new Uint32Array(0);

/** A growable array of 32-bit words, to which rows are appended until `take` removes them all. */
export class WordBuffer {
  #words = new Uint32Array(LENGTH_MIN);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get words(): Uint32Array {
    return this.#words;
  }

  /** Appends a row of zeros, and returns its offset in `words`. */
  addRow(rowWords: number): number {
    const at = this.#length;
    if (at + rowWords > this.#words.length) this.#grow(at + rowWords);
    clearWords(this.#words, at, rowWords);
    this.#length = at + rowWords;
    return at;
  }

  /** Appends a copy of `rows`, and returns its offset in `words`. */
  append(rows: Uint32Array): number {
    const at = this.#length;
    if (at + rows.length > this.#words.length) this.#grow(at + rows.length);
    this.#words.set(rows, at);
    this.#length = at + rows.length;
    return at;
  }

  push(word: number): void {
    if (this.#length === this.#words.length) this.#grow(this.#length + 1);
    this.#words[this.#length] = word;
    this.#length += 1;
  }

  #grow(length: number): void {
    const grown = new Uint32Array(Math.max(length, this.#words.length * 2));
    grown.set(this.#words.subarray(0, this.#length));
    this.#words = grown;
  }

  /** Drops everything after the first `length` words. */
  truncate(length: number): void {
    invariant(length <= this.#length, 'rows to roll back are missing');
    this.#length = length;
  }

  /**
   * Returns a copy of the contents and empties the buffer. `allocate`, if given, supplies the
   * copy's array.
   */
  take(allocate?: (words: number) => Uint32Array): Uint32Array {
    const rows = this.#words.subarray(0, this.#length);
    const taken = allocate?.(rows.length) ?? new Uint32Array(rows.length);
    taken.set(rows);
    this.#length = 0;
    return taken;
  }
}

/**
 * Copies `count` words in a loop. For a short row that is cheaper than creating a view for `set`.
 */
export function copyWords(
  from: Uint32Array,
  fromAt: number,
  to: Uint32Array,
  toAt: number,
  count: number,
): void {
  for (let word = 0; word < count; word += 1) to[toAt + word] = from[fromAt + word]!;
}

/**
 * Zeroes `count` words in a loop. For a short row that is cheaper than `fill`, which leaves
 * compiled code.
 */
export function clearWords(words: Uint32Array, at: number, count: number): void {
  for (let word = 0; word < count; word += 1) words[at + word] = 0;
}

/**
 * Copies one transfer or account record (32 words). Unrolled, because a loop takes three times as
 * long and every transfer is copied.
 */
export function copyRecord(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
  to[toAt + 0] = from[fromAt + 0]!;
  to[toAt + 1] = from[fromAt + 1]!;
  to[toAt + 2] = from[fromAt + 2]!;
  to[toAt + 3] = from[fromAt + 3]!;
  to[toAt + 4] = from[fromAt + 4]!;
  to[toAt + 5] = from[fromAt + 5]!;
  to[toAt + 6] = from[fromAt + 6]!;
  to[toAt + 7] = from[fromAt + 7]!;
  to[toAt + 8] = from[fromAt + 8]!;
  to[toAt + 9] = from[fromAt + 9]!;
  to[toAt + 10] = from[fromAt + 10]!;
  to[toAt + 11] = from[fromAt + 11]!;
  to[toAt + 12] = from[fromAt + 12]!;
  to[toAt + 13] = from[fromAt + 13]!;
  to[toAt + 14] = from[fromAt + 14]!;
  to[toAt + 15] = from[fromAt + 15]!;
  to[toAt + 16] = from[fromAt + 16]!;
  to[toAt + 17] = from[fromAt + 17]!;
  to[toAt + 18] = from[fromAt + 18]!;
  to[toAt + 19] = from[fromAt + 19]!;
  to[toAt + 20] = from[fromAt + 20]!;
  to[toAt + 21] = from[fromAt + 21]!;
  to[toAt + 22] = from[fromAt + 22]!;
  to[toAt + 23] = from[fromAt + 23]!;
  to[toAt + 24] = from[fromAt + 24]!;
  to[toAt + 25] = from[fromAt + 25]!;
  to[toAt + 26] = from[fromAt + 26]!;
  to[toAt + 27] = from[fromAt + 27]!;
  to[toAt + 28] = from[fromAt + 28]!;
  to[toAt + 29] = from[fromAt + 29]!;
  to[toAt + 30] = from[fromAt + 30]!;
  to[toAt + 31] = from[fromAt + 31]!;
}

/** Reads a u64, such as a sequence, index or count, as a number. Throws if it is 2^53 or more. */
export function readSafeU64(words: Uint32Array, at: number): number {
  const value = words[at + 1]! * 0x1_0000_0000 + words[at]!;
  invariant(Number.isSafeInteger(value), 'a sequence is past 2^53');
  return value;
}

export function writeSafeU64(words: Uint32Array, at: number, value: number): void {
  words[at] = value >>> 0;
  words[at + 1] = Math.floor(value / 0x1_0000_0000);
}

export function isZeroU64(words: Uint32Array, at: number): boolean {
  return (words[at]! | words[at + 1]!) === 0;
}

export function equalU64(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  return a[aAt] === b[bAt] && a[aAt + 1] === b[bAt + 1];
}

export function copyU64(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
  to[toAt] = from[fromAt]!;
  to[toAt + 1] = from[fromAt + 1]!;
}

export function readU64(words: Uint32Array, at: number): bigint {
  return (BigInt(words[at + 1]!) << 32n) | BigInt(words[at]!);
}

export function writeU64(words: Uint32Array, at: number, value: bigint): void {
  words[at] = Number(value & 0xffff_ffffn);
  words[at + 1] = Number(value >> 32n);
}

/** Returns a blob as 32-bit words: a view if it is aligned, otherwise a copy. */
export function wordsOf(blob: Uint8Array): Uint32Array {
  const aligned = blob.byteOffset % WORD_BYTES === 0 ? blob : new Uint8Array(blob);
  return new Uint32Array(aligned.buffer, aligned.byteOffset, aligned.byteLength / WORD_BYTES);
}

export function concat(parts: readonly Uint32Array[]): Uint32Array {
  const words = new Uint32Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    words.set(part, at);
    at += part.length;
  }
  return words;
}

/** Returns the bytes of `words`, which share their memory. */
export function bytesOf(words: Uint32Array): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}
