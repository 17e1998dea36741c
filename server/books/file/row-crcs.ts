import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { crc32OfWords } from './crc32.ts';

// A CRC-32 is linear: a bit that changes in a row always changes the same bits of the row's CRC.
// Rows of a block differ from the first in a few words, so only these need any work.

const CHECKED_WORDS = TransferRowWord.crc;
const WORD_TABLE = 4 * 256;
/**
 * For each byte of a row, this tells what each change of it does to the CRC. The words that the CRC
 * does not cover have zeros.
 */
const CHANGES = makeChanges();

/** Tells which bits of a row's CRC-32 change if these bits of one of its words do. */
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
