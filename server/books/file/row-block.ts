import { crc32 } from 'node:zlib';
import { TRANSFER_ROW_WORDS, TransferRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { wordsOf } from '../../../ledger/words.ts';
import { crc32OfWords } from './crc32.ts';
import { crcChange } from './row-crcs.ts';
import { partitionPoint } from './search.ts';

// Format of a block of transfer rows. Consecutive transfers share most words, so a block stores
// each shared word once. There is no further compression, so that plain SQL can find each word
// (views.ts).
//
//   40 bytes   for each word of a TRANSFER row, its 1-based position among the words below
//   1 byte     the number of rows
//   1 byte     the width: the number of words that vary between rows
//   2 bytes    zeros
//   words      the shared words, then the varying words row by row
//   1 word     CRC-32 of all preceding bytes
//
// The position of a varying word is that in the first row. Each later row adds `width` to it.

export const COUNT_BYTE = TRANSFER_ROW_WORDS;
export const WIDTH_BYTE = COUNT_BYTE + 1;
export const HEADER_WORDS = TRANSFER_ROW_WORDS / WORD_BYTES + 1;
/**
 * Maximum number of transfer rows in a block. The SQL views read header bytes as ASCII characters,
 * so the count must stay below 128.
 */
export const BLOCK_ROWS_MAX = 120;

/**
 * Returns the length in 32-bit words, CRC-32 included, of a stored block of `count` transfers.
 * `width` words differ between them and are stored per transfer; the others are stored once.
 */
export function blockWords(count: number, width: number): number {
  return HEADER_WORDS + TRANSFER_ROW_WORDS + (count - 1) * width + 1;
}

const ALL_SHARED = Uint8Array.from({ length: TRANSFER_ROW_WORDS }, (_, word) => word + 1);
const TIMESTAMP = TransferRowWord.rowTimestamp;
const ROW_WORDS = TRANSFER_ROW_WORDS;

const firstRow = new Uint32Array(ROW_WORDS);
const crcs = new Uint32Array(BLOCK_ROWS_MAX);

/**
 * Decoder for one stored block of transfer rows, in which words common to all rows are stored once.
 * Rows ascend by timestamp.
 */
export class RowBlock {
  readonly count: number;
  readonly #width: number;
  readonly #positions: Uint8Array;
  readonly #words: Uint32Array;
  /**
   * Offset to add to a 1-based word position from the block's header to get an index into `#words`.
   */
  readonly #origin: number;

  /** Parses a stored block. Returns null if its length or CRC-32 is wrong. */
  static unpack(stored: Uint8Array): RowBlock | null {
    const [count, width] = [stored[COUNT_BYTE]!, stored[WIDTH_BYTE]!];
    if (stored.length !== blockWords(count, width) * WORD_BYTES) return null;
    const words = wordsOf(stored);
    if (crc32(stored.subarray(0, -WORD_BYTES)) !== words[words.length - 1]) return null;
    return new RowBlock(stored, words, HEADER_WORDS - 1, count, width);
  }

  static ofOne(row: Uint32Array): RowBlock {
    return new RowBlock(ALL_SHARED, row, -1, 1, 0);
  }

  private constructor(
    positions: Uint8Array,
    words: Uint32Array,
    origin: number,
    count: number,
    width: number,
  ) {
    this.#positions = positions;
    this.#words = words;
    this.#origin = origin;
    this.count = count;
    this.#width = width;
  }

  timestampOf(row: number): bigint {
    return (BigInt(this.#word(row, TIMESTAMP + 1)) << 32n) | BigInt(this.#word(row, TIMESTAMP));
  }

  /** Returns the number of transfers in the block that were booked before `timestamp`. */
  countBefore(timestamp: bigint): number {
    if (timestamp <= 0n) return 0;
    const [lo, hi] = [Number(timestamp & 0xffff_ffffn), Number(timestamp >> 32n)];
    return partitionPoint(this.count, (row) => {
      const rowHi = this.#word(row, TIMESTAMP + 1);
      return rowHi < hi || (rowHi === hi && this.#word(row, TIMESTAMP) < lo);
    });
  }

  copyRow(row: number, to: Uint32Array, at: number): void {
    for (let word = 0; word < ROW_WORDS; word += 1) to[at + word] = this.#word(row, word);
  }

  /**
   * Copies `count` rows, starting with row `begin`, to `to[at]`. It goes column by column, which is
   * several times faster than `copyRow`.
   */
  copyRows(begin: number, count: number, to: Uint32Array, at: number): void {
    const words = this.#words;
    const end = at + count * ROW_WORDS;
    for (let word = 0; word < ROW_WORDS; word += 1) {
      const step = this.#stepOf(word);
      let from = this.#origin + this.#positions[word]! + begin * step;
      for (let i = at + word; i < end; i += ROW_WORDS, from += step) to[i] = words[from]!;
    }
  }

  get rows(): Uint32Array {
    const rows = new Uint32Array(this.count * ROW_WORDS);
    this.copyRows(0, this.count, rows, 0);
    return rows;
  }

  /**
   * Sum of the CRC-32s of the block's transfers, computed without unpacking them. It is the block's
   * share of the order-independent checksum over all stored transfers.
   */
  get crcSum(): number {
    const { count } = this;
    const words = this.#words;
    this.copyRow(0, firstRow, 0);
    crcs.fill(crc32OfWords(firstRow, 0, TransferRowWord.crc), 0, count);
    for (let word = 0; word < TransferRowWord.crc; word += 1) {
      const step = this.#stepOf(word);
      if (step === 0) continue;
      const first = firstRow[word]!;
      let from = this.#origin + this.#positions[word]!;
      for (let row = 0; row < count; row += 1, from += step) {
        crcs[row]! ^= crcChange(word, words[from]! ^ first);
      }
    }
    let sum = 0;
    for (let row = 0; row < count; row += 1) sum += crcs[row]!;
    return sum;
  }

  /** Whether any row of the block has one of `bits` set in its word number `word`. */
  hasBits(word: number, bits: number): boolean {
    for (let row = 0; row < this.count; row += 1) if (this.#word(row, word) & bits) return true;
    return false;
  }

  /**
   * Returns the stride from one row's value of field word `word` to the next row's: 0 if the block
   * stores it once for all rows, otherwise the number of words stored per row.
   */
  #stepOf(word: number): number {
    return this.#positions[word]! > ROW_WORDS - this.#width ? this.#width : 0;
  }

  #word(row: number, word: number): number {
    return this.#words[this.#origin + this.#positions[word]! + row * this.#stepOf(word)]!;
  }
}
