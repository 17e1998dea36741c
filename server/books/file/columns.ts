/**
 * Helpers for bulk inserts. A "column" is a blob of fixed-width values, which SQL splits into rows
 * with `substr(:column, i * WIDTH + 1, WIDTH)`. One statement for many rows is several times faster
 * than one per row.
 */

/**
 * Width of a number in a bulk-insert blob: 20 decimal digits. SQL can't read binary numbers from a
 * blob, but it can CAST digits.
 */
export const NUMBER_BYTES = 20;
export const NUMBER_WORDS = NUMBER_BYTES / 4;
export const ID_BYTES = 16;

const POWER_4 = 10_000;
const POWER_8 = POWER_4 * POWER_4;
const POWER_22_OF_2 = 2 ** 22;
const FOUR_DIGITS = makeFourDigits();

/**
 * Writes the u64 (`lo`, `hi`), which must be below 2^63, as 20 ASCII digits into slot `row` of a
 * blob that a bulk INSERT splits into rows. Intermediate results stay below 2^53, so doubles are
 * exact.
 */
export function putNumber(column: Uint32Array, row: number, lo: number, hi: number): void {
  const upper = hi * 2 ** 10 + (lo >>> 22);
  const upperHigh = Math.floor(upper / POWER_8);
  const rest = (upper - upperHigh * POWER_8) * POWER_22_OF_2 + (lo & (POWER_22_OF_2 - 1));
  const carry = Math.floor(rest / POWER_8);
  const top = upperHigh * POWER_22_OF_2 + carry;
  const highest = Math.floor(top / POWER_8);
  const at = row * NUMBER_WORDS;
  column[at] = FOUR_DIGITS[highest]!;
  putEightDigits(column, at + 1, (top - highest * POWER_8) | 0);
  putEightDigits(column, at + 3, (rest - carry * POWER_8) | 0);
}

function putEightDigits(column: Uint32Array, at: number, value: number): void {
  const upper = (value / POWER_4) | 0;
  column[at] = FOUR_DIGITS[upper]!;
  column[at + 1] = FOUR_DIGITS[value - upper * POWER_4]!;
}

export function* chunks(total: number, size: number): Generator<[from: number, count: number]> {
  for (let from = 0; from < total; from += size) yield [from, Math.min(size, total - from)];
}

/** Returns a view of `count` rows of `rowWords` words each, starting at row `from`. */
export function slice(
  rows: Uint32Array,
  rowWords: number,
  from: number,
  count: number,
): Uint32Array {
  return rows.subarray(from * rowWords, (from + count) * rowWords);
}

/**
 * Returns SQL that extracts the i-th number from the blob bound to `parameter`. `i` is a column of
 * the enclosing query.
 */
export function numberAt(parameter: string): string {
  return `CAST(substr(:${parameter}, i * ${NUMBER_BYTES} + 1, ${NUMBER_BYTES}) AS INTEGER)`;
}

/**
 * Returns SQL that extracts the i-th 16-byte id from the blob bound to `parameter`. `i` is a column
 * of the enclosing query.
 */
export function idAt(parameter: string): string {
  return `substr(:${parameter}, i * ${ID_BYTES} + 1, ${ID_BYTES})`;
}

/** Builds a bulk-insert blob of decimal numbers from the u64 at offset `word` of each row. */
export function u64Column(rows: Uint32Array, rowWords: number, word: number): Uint32Array {
  const count = rows.length / rowWords;
  const column = new Uint32Array(count * NUMBER_WORDS);
  for (let row = 0; row < count; row++) {
    const at = row * rowWords + word;
    putNumber(column, row, rows[at]!, rows[at + 1]!);
  }
  return column;
}

/**
 * Builds a blob of the 128-bit ids with which the rows begin, each with its bytes reversed
 * (little-endian to big-endian).
 */
export function idColumn(rows: Uint32Array, rowWords: number): Uint32Array {
  const count = rows.length / rowWords;
  const ids = new Uint32Array(count * (ID_BYTES / 4));
  for (let row = 0; row < count; row++) putId(ids, row, rows, row * rowWords);
  return ids;
}

export function u32Column(rows: Uint32Array, rowWords: number, word: number): Uint32Array {
  const count = rows.length / rowWords;
  const column = new Uint32Array(count * NUMBER_WORDS);
  for (let row = 0; row < count; row++) putNumber(column, row, rows[row * rowWords + word]!, 0);
  return column;
}

/**
 * Copies the little-endian id at `words[from]` into slot `row` of `column`, as big-endian bytes.
 */
export function putId(column: Uint32Array, row: number, words: Uint32Array, from: number): void {
  const at = row * (ID_BYTES / 4);
  for (let word = 0; word < 4; word++) column[at + word] = swapBytes(words[from + 3 - word]!);
}

/** Converts an id from its stored big-endian bytes to 4 little-endian words. */
export function idWords(stored: Uint8Array): Uint32Array {
  const bigEndian = new Uint32Array(4);
  new Uint8Array(bigEndian.buffer).set(stored.subarray(0, ID_BYTES));
  const words = new Uint32Array(4);
  // Reversing the bytes is its own inverse.
  putId(words, 0, bigEndian, 0);
  return words;
}

/**
 * Joins two 32-bit halves into a u64. Queries return such halves because a JavaScript number has
 * only 53 bits.
 */
export function u64Of(lo: number, hi: number): bigint {
  return (BigInt(hi) << 32n) | BigInt(lo);
}

export function swapBytes(word: number): number {
  return (word << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24);
}

/**
 * Builds a lookup table with the 4 ASCII digits of each number below 10,000, as one little-endian
 * word.
 */
function makeFourDigits(): Uint32Array {
  const words = new Uint32Array(POWER_4);
  const bytes = new Uint8Array(words.buffer);
  for (let value = 0; value < POWER_4; value++) {
    bytes[value * 4] = 48 + Math.floor(value / 1_000);
    bytes[value * 4 + 1] = 48 + (Math.floor(value / 100) % 10);
    bytes[value * 4 + 2] = 48 + (Math.floor(value / 10) % 10);
    bytes[value * 4 + 3] = 48 + (value % 10);
  }
  return words;
}

/**
 * Returns the id at `id[at]` as 16 big-endian bytes, the form in which SQLite stores and compares
 * it.
 */
export function idBlob(id: Uint32Array, at: number): Buffer {
  const key = new Uint32Array(4);
  putId(key, 0, id, at);
  return Buffer.from(key.buffer);
}
