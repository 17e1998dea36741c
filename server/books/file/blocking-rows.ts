import type { Database } from 'better-sqlite3';
import { isBlocking } from '../../../ledger/block.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { isPendingTransfer } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from './checksums/tables.ts';

/**
 * This index has the row timestamp of every transfer that has blocked an account, so that a machine
 * that starts finds those that stand without reading all pending transfers. It follows from the
 * transfer rows and is never sent.
 */
export const BLOCKING_ROWS = `
  CREATE TABLE blocking_row (timestamp INTEGER PRIMARY KEY) STRICT;
`;

/** Gives the row timestamps of those TRANSFER rows that belong into the index. */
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

/** Gives the whole index, or the blocks that stand, ascending. */
export function readBlockingRows(database: Database, which: 'all' | 'standing'): bigint[] {
  const all = tableOf(database, 'blocking_row').rows<[bigint]>().flat();
  const unresolved = tableOf(database, 'pending_unresolved');
  return which === 'all' ? all : all.filter((timestamp) => unresolved.get(timestamp));
}
