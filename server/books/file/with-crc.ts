import { FailedIdRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { copyWords, wordsOf } from '../../../ledger/words.ts';
import { crc32OfWords } from './crc32.ts';

/**
 * Returns a copy of the rows in which each is followed by its CRC-32, the stored form in the small
 * tables.
 */
export function appendCrc(rows: Uint32Array, rowWords: number): Uint32Array {
  const count = rows.length / rowWords;
  const withCrc = new Uint32Array(count * (rowWords + 1));
  for (let row = 0; row < count; row++) {
    const from = row * rowWords;
    const to = row * (rowWords + 1);
    copyWords(rows, from, withCrc, to, rowWords);
    withCrc[to + rowWords] = crc32OfWords(rows, from, rowWords);
  }
  return withCrc;
}

/** Returns a stored row without its trailing CRC-32, or null if its length or CRC-32 is wrong. */
export function stripCrc(blob: Uint8Array, rowWords: number): Uint32Array | null {
  if (blob.byteLength !== (rowWords + 1) * WORD_BYTES) return null;
  const words = wordsOf(blob);
  if (crc32OfWords(words, 0, rowWords) !== words[rowWords]) return null;
  return words.subarray(0, rowWords);
}

/**
 * Number of 32-bit words that the CRC-32 of a failed transfer id's tombstone covers: the id and the
 * timestamp.
 */
const FAILED_ID_CRC_WORDS = FailedIdRowWord.timestamp + 2;

/**
 * Returns the stored checksum, 2^32 + CRC-32, of the tombstone at `rows[at]`. A tombstone records a
 * transfer id that failed and may never be used again.
 */
export function failedIdCrc(rows: Uint32Array, at: number): number {
  return 2 ** 32 + crc32OfWords(rows, at, FAILED_ID_CRC_WORDS);
}

export type FailedIdColumns = [id: Buffer, timestamp: bigint, burnt: bigint];
