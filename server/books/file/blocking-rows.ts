import type { Database } from 'better-sqlite3';
import { isBlocking } from '../../../ledger/block.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { isPendingTransfer } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from './checksums/tables.ts';

/**
 * Schema of the index of account freezes. A freeze is a pending transfer, and the index has its
 * booking time, so that startup finds the freezes in force without scanning all pending transfers.
 * Snapshots omit it, because it is derived from the transfers.
 */
export const BLOCKING_ROWS = `
  CREATE TABLE blocking_row (timestamp INTEGER PRIMARY KEY) STRICT;
`;

/** Returns the booking times of the pending transfers among `rows` that freeze an account. */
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
 * Returns the booking times of the transfers that freeze accounts, ascending: all, or only those
 * still in force ('standing').
 */
export function readBlockingRows(database: Database, which: 'all' | 'standing'): bigint[] {
  const all = tableOf(database, 'blocking_row').rows<[bigint]>().flat();
  const unresolved = tableOf(database, 'pending_unresolved');
  return which === 'all' ? all : all.filter((timestamp) => unresolved.get(timestamp));
}
