import {
  TRANSFER_ROW_STORED_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { writeU64 } from '../../../ledger/words.ts';
import { crc32OfWords } from './crc32.ts';
import { COUNT_BYTE, RowBlock } from './row-block.ts';

// A value in the table transfer_row is either a block of rows (row-block.ts), or a single row that
// ends with its CRC-32 and is shorter than any block. Only blocks are written, but files converted
// from older formats keep their single rows.
// The key is the timestamp of the value's last row, so the first key at or after a timestamp finds
// that row.

export const WHOLE_ROW_BYTES = TRANSFER_ROW_STORED_WORDS * WORD_BYTES;

/** SQL expression for the number of transfer rows in a value of the column transfer_row.row. */
export const ROW_COUNT = `CASE WHEN length(row) > ${WHOLE_ROW_BYTES}
    THEN unicode(substr(row, ${COUNT_BYTE + 1}, 1)) ELSE 1 END`;

/**
 * Decodes a value of the table transfer_row, either a block or a single row. Returns null if it is
 * corrupt. The decoded rows have 0 in their CRC-32 word.
 */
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
  writeU64(row, TransferRowWord.rowTimestamp, key);
  return RowBlock.ofOne(row);
}
