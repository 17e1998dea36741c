import type { Database } from 'better-sqlite3';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { addSums } from '../../core/books/sum.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { BlockPacker } from './block-packer.ts';

const { rowTimestamp } = TransferRowWord;

/**
 * Packer that all units of a thread share, which is safe because a commit is written synchronously.
 */
const packer = new BlockPacker();

/**
 * Appends transfer rows to the table transfer_row, in blocks. They must ascend and be newer than
 * all stored rows. Returns the sum of their CRC-32s. The caller must roll back after an error,
 * because with OR FAIL SQLite keeps no journal to undo a single statement.
 */
export function appendTransfers(database: Database, rows: Uint32Array): number {
  if (rows.length === 0) return 0;
  // Overlapping blocks would hide each other's rows, although their keys differ.
  const first = u64At(rows, rowTimestamp);
  if (tableOf(database, 'transfer_row').rows({ start: [first], limit: 1 }).length > 0) {
    throw new Error(`row ${first} does not follow those in the books`);
  }
  return insertBlocks(database, rows);
}

/**
 * Inserts an already packed block of transfer rows under `key`, its last row's timestamp. Its time
 * range must contain no stored row.
 */
export function insertBlock(database: Database, key: bigint, block: Uint8Array): void {
  tableOf(database, 'transfer_row').insert(key, block);
}

/**
 * Packs ascending transfer rows into blocks and inserts them. Their time range must contain no
 * stored row. Returns the sum of their CRC-32s.
 */
export function insertBlocks(database: Database, rows: Uint32Array): number {
  let sum = 0;
  for (let at = 0; at < rows.length;) {
    const block = packer.pack(rows, at);
    at += packer.count * TRANSFER_ROW_WORDS;
    insertBlock(database, u64At(rows, at - TRANSFER_ROW_WORDS + rowTimestamp), block);
    sum = addSums(sum, packer.crcSum);
  }
  return sum;
}
