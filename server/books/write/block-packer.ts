import { crc32 } from 'node:zlib';
import { TRANSFER_ROW_WORDS, TransferRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { BLOCK_WORDS_MAX } from '../file/account-block.ts';
import { crc32OfWords } from '../file/crc32.ts';
import {
  BLOCK_ROWS_MAX,
  blockWords,
  COUNT_BYTE,
  HEADER_WORDS,
  WIDTH_BYTE,
} from '../file/row-block.ts';
import { crcChange } from '../file/row-crcs.ts';

const ROW_WORDS = TRANSFER_ROW_WORDS;

/**
 * Packs transfer rows into blocks that store words common to all rows once (file/row-block.ts). It
 * works column by column, which keeps each loop short and nearly free of branches.
 */
export class BlockPacker {
  /** Number of rows in the block that `pack` returned last. */
  count = 0;
  /** Sum of the CRC-32s of the rows in the block that `pack` returned last. */
  crcSum = 0;
  #width = 0;
  readonly #words = new Uint32Array(BLOCK_WORDS_MAX);
  readonly #bytes = new Uint8Array(this.#words.buffer);
  readonly #varies = new Uint8Array(ROW_WORDS);
  readonly #crcs = new Uint32Array(BLOCK_ROWS_MAX);

  /**
   * Packs as many rows as fit into one block, starting at word `at`. The result is valid until the
   * next call.
   */
  pack(rows: Uint32Array, at: number): Uint8Array {
    this.#measure(rows, at);
    const { count } = this;
    const bytes = this.#bytes;
    bytes[COUNT_BYTE] = count;
    bytes[WIDTH_BYTE] = this.#width;
    this.#crcs.fill(crc32OfWords(rows, at, TransferRowWord.crc), 0, count);
    for (let word = 0, shared = 0, varying = ROW_WORDS - this.#width; word < ROW_WORDS; word += 1) {
      if (this.#varies[word] === 0) {
        this.#words[HEADER_WORDS + shared] = rows[at + word]!;
        bytes[word] = ++shared;
      } else {
        this.#putVarying(rows, at, word, HEADER_WORDS + varying);
        bytes[word] = ++varying;
      }
    }
    let sum = 0;
    for (let row = 0; row < count; row += 1) sum += this.#crcs[row]!;
    this.crcSum = sum;
    const last = blockWords(count, this.#width) - 1;
    this.#words[last] = crc32(bytes.subarray(0, last * WORD_BYTES));
    return bytes.subarray(0, (last + 1) * WORD_BYTES);
  }

  /**
   * Determines which words vary among the next rows, and sets `count` and `#width`. Each varying
   * word reduces the number of rows that fit.
   */
  #measure(rows: Uint32Array, at: number): void {
    const free = BLOCK_WORDS_MAX - blockWords(1, 0);
    let count = Math.min(BLOCK_ROWS_MAX, (rows.length - at) / ROW_WORDS) | 0;
    let width = 0;
    for (let word = 0; word < ROW_WORDS; word += 1) {
      const varies = !isShared(rows, at + word, count);
      this.#varies[word] = varies ? 1 : 0;
      if (varies) count = Math.min(count, 1 + ((free / ++width) | 0));
    }
    this.count = count;
    this.#width = width;
  }

  #putVarying(rows: Uint32Array, at: number, word: number, to: number): void {
    const { count } = this;
    const [words, crcs, width] = [this.#words, this.#crcs, this.#width];
    const first = rows[at + word]!;
    for (let row = 0, from = at + word; row < count; row += 1, from += ROW_WORDS) {
      const value = rows[from]!;
      words[to + row * width] = value;
      crcs[row]! ^= crcChange(word, value ^ first);
    }
  }
}

function isShared(rows: Uint32Array, at: number, count: number): boolean {
  const first = rows[at]!;
  for (let next = at + (count - 1) * ROW_WORDS; next > at; next -= ROW_WORDS) {
    if (rows[next] !== first) return false;
  }
  return true;
}
