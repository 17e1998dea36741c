import { crc32 } from 'node:zlib';
import { BALANCE_ROW_WORDS, BalanceRowWord } from '../../../ledger/balance-row.ts';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { wordsOf } from '../../../ledger/words.ts';

// A block of the table account_block holds BALANCE rows as entries. Most of a row is the zeros
// above its four balances, which an entry leaves out. All entries of a block have the same length,
// so that SQL alone finds each value (account-view.ts).
//
//   4 bytes   the widths: for each balance an ASCII digit, which tells how many words it has here
//   entries   the four words before the balances, then the low words of each balance
//   1 word    the CRC-32 of all before it, seeded with the block's place

/** Two full blocks fill a page, with what SQLite adds to each. */
export const BLOCK_WORDS_MAX = 1_018;
/** Each entry has these first words of its row. */
export const FIXED_WORDS = BalanceRowWord.balances;
/** The widths and the CRC-32 take this many words. */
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

/** Writes the BALANCE row that the entry at `at` stands for. */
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

/** A stored block that has passed its check. */
export interface AccountBlock {
  /** Entries are numbered without a gap, and this is the number of the block's first. */
  readonly place: number;
  readonly count: number;
  readonly widths: number;
  /** Each entry takes this many words of `entries`, and begins with its handle. */
  readonly stride: number;
  readonly entries: Uint32Array;
}

/** Gives null if the block is damaged, or was written for another place. */
export function checkBlock(place: number, stored: unknown): AccountBlock | null {
  if (!(stored instanceof Uint8Array) || stored.length % WORD_BYTES !== 0) return null;
  const words = wordsOf(stored);
  const widths = words[0] ?? 0;
  const stride = entryWords(widths);
  const count = (words.length - FRAME_WORDS) / stride;
  if (count < 1 || !Number.isInteger(count)) return null;
  if (crc32(stored.subarray(0, -WORD_BYTES), place >>> 0) !== words.at(-1)) return null;
  return { place, count, widths, stride, entries: words.subarray(1, -1) };
}

/** Packs BALANCE rows into blocks. */
export class AccountPacker {
  /** The last block has so many entries. */
  count = 0;
  readonly #words = new Uint32Array(BLOCK_WORDS_MAX);
  readonly #bytes = new Uint8Array(this.#words.buffer);

  /** Packs as many rows as fit, from word `at` on. The block is good until the next call. */
  pack(place: number, rows: Uint32Array, at: number): Uint8Array {
    const widths = this.#measure(rows, at);
    const stride = entryWords(widths);
    const words = this.#words;
    words[0] = widths | ZERO_DIGITS;
    let to = 1;
    for (let word = 0; word < BALANCE_ROW_WORDS; word += 1) {
      if (isStored(widths, word)) this.#copyWord(rows, at + word, to++, stride);
    }
    const last = 1 + this.count * stride;
    words[last] = crc32(this.#bytes.subarray(0, last * WORD_BYTES), place >>> 0);
    return this.#bytes.subarray(0, (last + 1) * WORD_BYTES);
  }

  /** Sets `count`, and gives the widths. A row that needs wider entries leaves room for fewer. */
  #measure(rows: Uint32Array, at: number): number {
    // Each byte has as many bits as its balance has words, so that `|` gives the wider of two.
    let bits = 0;
    let count = 0;
    let room = roomAt(0);
    for (let from = at + FIXED_WORDS; from < rows.length && count < room; count += 1) {
      const wider =
        bits |
        bitsOf(rows, from) |
        (bitsOf(rows, from + COLUMN_WORDS) << 8) |
        (bitsOf(rows, from + 2 * COLUMN_WORDS) << 16) |
        (bitsOf(rows, from + 3 * COLUMN_WORDS) << 24);
      if (wider !== bits) {
        room = roomAt(widthsOf(wider));
        if (count >= room) break;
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

function roomAt(widths: number): number {
  return Math.floor((BLOCK_WORDS_MAX - FRAME_WORDS) / entryWords(widths));
}

function bitsOf(rows: Uint32Array, at: number): number {
  if ((rows[at + 2]! | rows[at + 3]!) !== 0) return rows[at + 3] === 0 ? 0b111 : 0b1111;
  const low = rows[at]!;
  // Whether a balance is zero can't be predicted, so this takes no branch on it.
  return rows[at + 1] === 0 ? (low | -low) >>> 31 : 0b11;
}

function widthsOf(bits: number): number {
  const ones = 0x0101_0101;
  return (bits & ones) + ((bits >> 1) & ones) + ((bits >> 2) & ones) + ((bits >> 3) & ones);
}
