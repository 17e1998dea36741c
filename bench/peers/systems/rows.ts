import { setImmediate as nextTurn } from 'node:timers/promises';
import { BATCH, type TransferShape } from '../workload.ts';

/** A transfer as the parameters of an SQL statement. */
export type SqlTransfer = readonly [
  idHex: string,
  debitId: bigint,
  creditId: bigint,
  amount: bigint,
  reference: bigint,
];

export const rowOf: TransferShape<SqlTransfer> = (id, debitId, creditId, amount, reference) => [
  id.toString(16).padStart(32, '0'),
  debitId,
  creditId,
  amount,
  reference,
];

/**
 * Returns a function that batches concurrent callers' rows into one transaction while the previous
 * one runs, as the ledgers' clients do. A caller gets 1 if all rows of its transaction were booked,
 * or else 0.
 */
export function batching(
  book: (rows: readonly SqlTransfer[]) => number | Promise<number>,
): (row: SqlTransfer) => Promise<number> {
  let open: SqlTransfer[] | null = null;
  let last = Promise.resolve(0);
  const bookAfter = async (before: Promise<number>, rows: readonly SqlTransfer[]) => {
    await before;
    await nextTurn();
    if (open === rows) open = null;
    return Number((await book(rows)) === rows.length);
  };
  return (row) => {
    if (open === null || open.length === BATCH) {
      open = [];
      last = bookAfter(last, open);
    }
    open.push(row);
    return last;
  };
}
