import type { Database } from 'better-sqlite3';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { addSums } from '../../core/books/sum.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { BlockPacker } from './block-packer.ts';

const { rowTimestamp } = TransferRowWord;

/** All books of a thread share the packer, for a commit is written without a pause. */
const packer = new BlockPacker();

/**
 * Writes the rows of transfers. The caller must roll back after an error: with
 * OR FAIL SQLite keeps no copies of pages by which to undo a single statement.
 */
export class BulkTransfers {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** The rows must ascend, and be newer than all in the books. Gives the sum of their CRC-32s. */
  insert(rows: Uint32Array): number {
    if (rows.length === 0) return 0;
    // Blocks that overlap would hide each other's rows, though their keys differ.
    const first = u64At(rows, rowTimestamp);
    if (tableOf(this.#database, 'transfer_row').rows({ start: [first], limit: 1 }).length > 0) {
      throw new Error(`row ${first} does not follow those in the books`);
    }
    return insertBlocks(this.#database, rows);
  }
}

/** Takes a block as other books have stored it. No stored row may lie among its rows. */
export function insertBlock(database: Database, key: bigint, block: Uint8Array): void {
  tableOf(database, 'transfer_row').insert(key, block);
}

/** No stored row may lie among these. Gives the sum of their CRC-32s. */
export function insertBlocks(database: Database, rows: Uint32Array): number {
  let sum = 0;
  for (let at = 0; at < rows.length; ) {
    const block = packer.pack(rows, at);
    at += packer.count * TRANSFER_ROW_WORDS;
    insertBlock(database, u64At(rows, at - TRANSFER_ROW_WORDS + rowTimestamp), block);
    sum = addSums(sum, packer.crcSum);
  }
  return sum;
}
