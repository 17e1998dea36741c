import {
  TRANSFER_ROW_STORED_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { crc32OfWords } from './crc32.ts';
import { COUNT_BYTE, RowBlock } from './row-block.ts';

// A value of the table transfer_row is a block of rows (row-block.ts), or one whole row that ends
// with its CRC-32 and is shorter than any block. Only blocks are written, but converted books keep
// their single rows.
// The key is the timestamp of the value's last row, so the first key at or after a time leads to it.

export const WHOLE_ROW_BYTES = TRANSFER_ROW_STORED_WORDS * WORD_BYTES;

/** This SQL tells how many rows the value `row` has. */
export const ROW_COUNT = `CASE WHEN length(row) > ${WHOLE_ROW_BYTES}
    THEN unicode(substr(row, ${COUNT_BYTE + 1}, 1)) ELSE 1 END`;

/** Gives null if the value is damaged. Its rows have 0 in place of their CRC-32. */
export function unpackStored(key: bigint, stored: Uint8Array): RowBlock | null {
  if (stored.length <= WHOLE_ROW_BYTES) return unpackRow(key, stored);
  const block = RowBlock.unpack(stored);
  return block?.timestampOf(block.count - 1) === key ? block : null;
}

function unpackRow(key: bigint, stored: Uint8Array): RowBlock | null {
  if (stored.length !== WHOLE_ROW_BYTES) return null;
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  new Uint8Array(row.buffer).set(stored);
  if (crc32OfWords(row, 0, TransferRowWord.crc) !== row[TransferRowWord.crc]) return null;
  row[TransferRowWord.crc] = 0;
  row[TransferRowWord.rowTimestamp] = Number(key & 0xffff_ffffn);
  row[TransferRowWord.rowTimestamp + 1] = Number(key >> 32n);
  return RowBlock.ofOne(row);
}
