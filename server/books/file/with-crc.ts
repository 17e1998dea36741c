import { FailedIdRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { copyWords, wordsOf } from '../../../ledger/words.ts';
import { crc32OfWords } from './crc32.ts';

/** Puts each row's CRC-32 behind it, as the small tables store rows. */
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

/** Gives the words of such a row, or null if its CRC-32 doesn't match. */
export function stripCrc(blob: Uint8Array, rowWords: number): Uint32Array | null {
  if (blob.byteLength !== (rowWords + 1) * WORD_BYTES) return null;
  const words = wordsOf(blob);
  if (crc32OfWords(words, 0, rowWords) !== words[rowWords]) return null;
  return words.subarray(0, rowWords);
}

/** The checksum covers the id and the timestamp of a burnt row. */
const FAILED_ID_CRC_WORDS = FailedIdRowWord.timestamp + 2;

/** Gives the value of transfer_id.burnt for the burnt row at `at`. */
export function failedIdCrc(rows: Uint32Array, at: number): number {
  return 2 ** 32 + crc32OfWords(rows, at, FAILED_ID_CRC_WORDS);
}

export type FailedIdColumns = [id: Buffer, timestamp: bigint, burnt: bigint];
