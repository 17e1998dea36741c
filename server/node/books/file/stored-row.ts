import {
  TRANSFER_ROW_STORED_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { crc32OfWords } from './crc32.ts';
import { COUNT_BYTE, RowBlock } from './row-block.ts';

// A value of the table transfer_row has one of three forms, and its length tells which:
// - one whole row, which ends with its CRC-32;
// - one short row, with the same CRC-32. It leaves out a gap in which most transfers have only zeros:
//   the upper half of the amount, the pending id, the user data and the timeout;
// - a block of rows (row-block.ts), which is longer than either.
// The key is the timestamp of the value's last row, so the first key at or after a time leads to it.

export const GAP_WORD = TransferWord.amount + 2;
export const GAP_END_WORD = TransferWord.ledger;

export const WHOLE_ROW_BYTES = TRANSFER_ROW_STORED_WORDS * WORD_BYTES;
export const SHORT_ROW_BYTES = WHOLE_ROW_BYTES - (GAP_END_WORD - GAP_WORD) * WORD_BYTES;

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
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  const bytes = new Uint8Array(row.buffer);
  if (stored.length === SHORT_ROW_BYTES) {
    bytes.set(stored.subarray(0, GAP_WORD * WORD_BYTES));
    bytes.set(stored.subarray(GAP_WORD * WORD_BYTES), GAP_END_WORD * WORD_BYTES);
  } else if (stored.length === WHOLE_ROW_BYTES) bytes.set(stored);
  else return null;
  if (crc32OfWords(row, 0, TransferRowWord.crc) !== row[TransferRowWord.crc]) return null;
  row[TransferRowWord.crc] = 0;
  row[TransferRowWord.rowTimestamp] = Number(key & 0xffff_ffffn);
  row[TransferRowWord.rowTimestamp + 1] = Number(key >> 32n);
  return RowBlock.ofOne(row);
}
