import type { Database } from 'better-sqlite3';
import { isBlocking } from '../../../ledger/block.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { isPendingTransfer } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from './checksums/tables.ts';

/**
 * Schema of the index of account blocks (freezes): the row timestamp of every transfer that has
 * blocked an account. At startup it finds the blocks in force without a scan of all pending
 * transfers. It is derived from the transfer rows, so snapshots don't carry it.
 */
export const BLOCKING_ROWS = `
  CREATE TABLE blocking_row (timestamp INTEGER PRIMARY KEY) STRICT;
`;

/**
 * Returns the row timestamps of the pending transfers among `rows` that block (freeze) an account.
 */
export function blockingRowsOf(rows: Uint32Array): bigint[] {
  const timestamps: bigint[] = [];
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    if (isBlocking(rows, at) && isPendingTransfer(rows, at)) {
      timestamps.push(u64At(rows, at + TransferRowWord.rowTimestamp));
    }
  }
  return timestamps;
}

export function indexBlockingRows(database: Database, rows: Uint32Array): void {
  for (const timestamp of blockingRowsOf(rows)) tableOf(database, 'blocking_row').insert(timestamp);
}

/**
 * Returns the row timestamps of account blocks (freezes), ascending: all, or only those still in
 * force ('standing').
 */
export function readBlockingRows(database: Database, which: 'all' | 'standing'): bigint[] {
  const all = tableOf(database, 'blocking_row').rows<[bigint]>().flat();
  const unresolved = tableOf(database, 'pending_unresolved');
  return which === 'all' ? all : all.filter((timestamp) => unresolved.get(timestamp));
}
