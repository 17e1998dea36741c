import { crc32 } from 'node:zlib';
import { BALANCE_ROW_WORDS, BalanceRowWord } from '../../../ledger/balance-row.ts';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { wordsOf } from '../../../ledger/words.ts';

// Format of a block in the table account_block. Each entry is a BALANCE row without the high zero
// words of its 4 balances. All entries of a block have one length, so that plain SQL can find each
// value (account-view.ts).
//
//   4 bytes   widths: for each balance an ASCII digit, the number of its words that are stored
//   entries   the 4 words before the balances, then the low words of each balance
//   1 word    CRC-32 of all preceding bytes, seeded with the block's key (the column `place`)

/**
 * Maximum size of a block of balances or transfers in 32-bit words, chosen so that 2 full blocks
 * and SQLite's overhead fill a page.
 */
export const BLOCK_WORDS_MAX = 1_018;
/**
 * Number of 32-bit words that precede the 4 balances in a record of an account's balances. They are
 * stored in full, whereas each balance loses its high zero words.
 */
export const FIXED_WORDS = BalanceRowWord.balances;
/** Overhead of a block of balances: 1 word for the column widths and 1 for the CRC-32. */
export const FRAME_WORDS = 2;
export const BLOCK_ENTRIES_MAX = (BLOCK_WORDS_MAX - FRAME_WORDS) / FIXED_WORDS;
export const COLUMNS = 4;
const COLUMN_WORDS = 4;
const ZERO_DIGITS = 0x3030_3030;

function widthOf(widths: number, column: number): number {
  return (widths >>> (8 * column)) & 7;
}

export function entryWords(widths: number): number {
  return (
    FIXED_WORDS + widthOf(widths, 0) + widthOf(widths, 1) + widthOf(widths, 2) + widthOf(widths, 3)
  );
}

/**
 * Expands the compressed record of an account's balances at `entries[at]` to its fixed-width form
 * at `rows[to]`. `widths` has one byte per balance: its number of stored words.
 */
export function unpackEntry(
  widths: number,
  entries: Uint32Array,
  at: number,
  rows: Uint32Array,
  to: number,
): void {
  for (let word = 0; word < FIXED_WORDS; word += 1) rows[to + word] = entries[at + word]!;
  for (let column = 0, from = at + FIXED_WORDS; column < COLUMNS; column += 1) {
    const width = widthOf(widths, column);
    const balance = to + FIXED_WORDS + column * COLUMN_WORDS;
    rows[balance] = width > 0 ? entries[from]! : 0;
    rows[balance + 1] = width > 1 ? entries[from + 1]! : 0;
    rows[balance + 2] = width > 2 ? entries[from + 2]! : 0;
    rows[balance + 3] = width > 3 ? entries[from + 3]! : 0;
    from += width;
  }
}

/**
 * A block of packed account balances, read from the table account_block, whose CRC-32 has been
 * verified.
 */
export interface AccountBlock {
  /**
   * Position of the block's first entry in the append-only log of account balances, and the block's
   * key. Entries are numbered across blocks without gaps.
   */
  readonly position: number;
  readonly count: number;
  readonly widths: number;
  /**
   * Length of each entry (one account's balances) in `entries`, in 32-bit words. An entry begins
   * with the account's index within the unit.
   */
  readonly stride: number;
  readonly entries: Uint32Array;
}

/**
 * Parses a stored block of balances. Returns null if it is corrupt, or was written under a key
 * other than `position`.
 */
export function checkBlock(position: number, stored: unknown): AccountBlock | null {
  if (!(stored instanceof Uint8Array) || stored.length % WORD_BYTES !== 0) return null;
  const words = wordsOf(stored);
  const widths = words[0] ?? 0;
  const stride = entryWords(widths);
  const count = (words.length - FRAME_WORDS) / stride;
  if (count < 1 || !Number.isInteger(count)) return null;
  if (crc32(stored.subarray(0, -WORD_BYTES), position >>> 0) !== words.at(-1)) return null;
  return { position, count, widths, stride, entries: words.subarray(1, -1) };
}

/**
 * Packs rows of account balances into blocks for the table account_block, leaving out their high
 * zero words.
 */
export class AccountPacker {
  /** Number of entries in the block that `pack` returned last. */
  count = 0;
  readonly #words = new Uint32Array(BLOCK_WORDS_MAX);
  readonly #bytes = new Uint8Array(this.#words.buffer);

  /**
   * Packs as many rows as fit into one block, starting at word `at`. The result is valid until the
   * next call.
   */
  pack(position: number, rows: Uint32Array, at: number): Uint8Array {
    const widths = this.#measure(rows, at);
    const stride = entryWords(widths);
    const words = this.#words;
    words[0] = widths | ZERO_DIGITS;
    let to = 1;
    for (let word = 0; word < BALANCE_ROW_WORDS; word += 1) {
      if (isStored(widths, word)) this.#copyWord(rows, at + word, to++, stride);
    }
    const last = 1 + this.count * stride;
    words[last] = crc32(this.#bytes.subarray(0, last * WORD_BYTES), position >>> 0);
    return this.#bytes.subarray(0, (last + 1) * WORD_BYTES);
  }

  /**
   * Sets `count` to the number of rows that fit into a block. Returns one byte for each of the 4
   * balances: the most non-zero words that it needs in any of those rows.
   */
  #measure(rows: Uint32Array, at: number): number {
    // One byte per balance, with its width in unary, so that `|` yields the wider of two.
    let bits = 0;
    let count = 0;
    let capacity = capacityAt(0);
    for (let from = at + FIXED_WORDS; from < rows.length && count < capacity; count += 1) {
      const wider =
        bits |
        bitsOf(rows, from) |
        (bitsOf(rows, from + COLUMN_WORDS) << 8) |
        (bitsOf(rows, from + 2 * COLUMN_WORDS) << 16) |
        (bitsOf(rows, from + 3 * COLUMN_WORDS) << 24);
      if (wider !== bits) {
        capacity = capacityAt(widthsOf(wider));
        if (count >= capacity) break;
        bits = wider;
      }
      from += BALANCE_ROW_WORDS;
    }
    this.count = count;
    return widthsOf(bits);
  }

  #copyWord(rows: Uint32Array, from: number, to: number, stride: number): void {
    const words = this.#words;
    for (let left = this.count; left > 0; left -= 1, from += BALANCE_ROW_WORDS, to += stride) {
      words[to] = rows[from]!;
    }
  }
}

function isStored(widths: number, word: number): boolean {
  const ofBalances = word - FIXED_WORDS;
  return ofBalances < 0 || ofBalances % COLUMN_WORDS < widthOf(widths, ofBalances >> 2);
}

function capacityAt(widths: number): number {
  return Math.floor((BLOCK_WORDS_MAX - FRAME_WORDS) / entryWords(widths));
}

function bitsOf(rows: Uint32Array, at: number): number {
  if ((rows[at + 2]! | rows[at + 3]!) !== 0) return rows[at + 3] === 0 ? 0b111 : 0b1111;
  const low = rows[at]!;
  // Branchless test for zero, because the processor can't predict whether a balance is zero.
  return rows[at + 1] === 0 ? (low | -low) >>> 31 : 0b11;
}

function widthsOf(bits: number): number {
  const ones = 0x0101_0101;
  return (bits & ones) + ((bits >> 1) & ones) + ((bits >> 2) & ones) + ((bits >> 3) & ones);
}
