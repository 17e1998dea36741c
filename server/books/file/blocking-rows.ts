import type { Database } from 'better-sqlite3';
import { isBlocking } from '../../../ledger/block.ts';
import { PendingState, TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { isPendingTransfer } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { prepared } from './prepared.ts';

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
  const timestamps = blockingRowsOf(rows);
  if (timestamps.length === 0) return;
  const insert = prepared(database, 'INSERT INTO blocking_row VALUES (?)');
  for (const timestamp of timestamps) insert.run(timestamp);
}

/** Gives the whole index, or the blocks that stand, ascending. */
export function readBlockingRows(database: Database, which: 'all' | 'standing'): bigint[] {
  // An entry that has no state is damage, which shows when its row is read.
  const standing = `LEFT JOIN pending_row USING (timestamp)
    WHERE state IS NULL OR state = ${PendingState.pending}`;
  const sql = `SELECT timestamp FROM blocking_row ${which === 'all' ? '' : standing} ORDER BY 1`;
  return database.prepare(sql).pluck().safeIntegers().all() as bigint[];
}
