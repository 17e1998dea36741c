import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../../ledger/layout.ts';
import { crc32OfWords } from '../file/crc32.ts';

// A CRC-32 is linear: a bit that changes in a row always changes the same bits of the row's CRC.
// Most words of a transfer's row are those of the row before, so only the others need any work.

const CHECKED_WORDS = TransferRowWord.crc;
const WORD_TABLE = 4 * 256;
/** For each byte of a row, this tells what each change of it does to the CRC. */
const CHANGES = makeChanges();

/** Gives the CRC-32 of the row at `at` from that of the row before it. */
export function nextRowCrc(crcBefore: number, rows: Uint32Array, at: number): number {
  let crc = crcBefore | 0;
  for (let word = 0; word < CHECKED_WORDS; word += 1) {
    const bits = rows[at + word]! ^ rows[at + word - TRANSFER_ROW_WORDS]!;
    if (bits === 0) continue;
    const table = word * WORD_TABLE;
    crc ^=
      CHANGES[table | (bits & 0xff)]! ^
      CHANGES[table | 0x100 | ((bits >>> 8) & 0xff)]! ^
      CHANGES[table | 0x200 | ((bits >>> 16) & 0xff)]! ^
      CHANGES[table | 0x300 | (bits >>> 24)]!;
  }
  return crc;
}

function makeChanges(): Int32Array {
  const changes = new Int32Array(CHECKED_WORDS * WORD_TABLE);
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
