import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { crc32OfWords } from './crc32.ts';

// Incremental CRC-32 of transfer rows. CRC-32 is linear: flipping a given bit of a row always flips
// the same bits of its CRC. The rows of a block differ from the first in few words, so only those
// words need work.

const CHECKED_WORDS = TransferRowWord.crc;
const WORD_TABLE = 4 * 256;
/**
 * Lookup table: for each byte position of a transfer row and each XOR difference in it, the XOR
 * difference of the row's CRC-32. It is 0 for words that the CRC doesn't cover.
 */
const CHANGES = makeChanges();

/**
 * Returns the bits of a transfer row's CRC-32 that flip when `bits` flip in its word number `word`.
 */
export function crcChange(word: number, bits: number): number {
  const table = word * WORD_TABLE;
  return (
    CHANGES[table | (bits & 0xff)]! ^
    CHANGES[table | 0x100 | ((bits >>> 8) & 0xff)]! ^
    CHANGES[table | 0x200 | ((bits >>> 16) & 0xff)]! ^
    CHANGES[table | 0x300 | (bits >>> 24)]!
  );
}

function makeChanges(): Int32Array {
  const changes = new Int32Array(TRANSFER_ROW_WORDS * WORD_TABLE);
  const row = new Uint32Array(CHECKED_WORDS);
  const bytes = new Uint8Array(row.buffer);
  const ofZeros = crc32OfWords(row, 0, CHECKED_WORDS);
  for (let byte = 0; byte < bytes.length; byte += 1) {
    const table = byte * 256;
    for (let bit = 1; bit < 256; bit <<= 1) {
      bytes[byte] = bit;
      const change = crc32OfWords(row, 0, CHECKED_WORDS) ^ ofZeros;
      for (let lower = 0; lower < bit; lower += 1) {
        changes[table + bit + lower] = change ^ changes[table + lower]!;
      }
    }
    bytes[byte] = 0;
  }
  return changes;
}
