import { RowKind, TransferFlag, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { hadHold, isChained, resolvesPending, startedHere } from '../../../ledger/row-kind.ts';
import { flagsOf, rowKindOf, rowTimestampOf } from '../reads/row.ts';
import type { Source } from '../reads/source.ts';
import { concat, u64At } from '../words.ts';

/** Transfers with these flags may book another amount than was requested. */
const ADJUSTED =
  TransferFlag.postPendingTransfer |
  TransferFlag.voidPendingTransfer |
  TransferFlag.balancingDebit |
  TransferFlag.balancingCredit;

/**
 * The requested amounts of those rows that booked another one, by row timestamp. For a single
 * crossing only the unit that it started in knows the amount.
 */
export function requestedAmounts(
  { machine, books }: Source,
  rows: readonly Uint32Array[],
): ReadonlyMap<bigint, Uint32Array> {
  const amounts = new Map<bigint, Uint32Array>();
  const others: Uint32Array[] = [];
  for (const row of rows) {
    if (!isAskedHere(row) || (flagsOf(row) & ADJUSTED) === 0) continue;
    const amount = machine.dirtyRequested(u64At(row, keyWordOf(row)));
    if (amount === null) others.push(row);
    else amounts.set(rowTimestampOf(row), amount);
  }
  if (others.length === 0) return amounts;
  const found = books.requestedAt(
    concat(others.map((row) => row.subarray(keyWordOf(row), keyWordOf(row) + 2))),
  );
  others.forEach((row, i) => {
    const amount = found[i];
    if (amount != null) amounts.set(rowTimestampOf(row), amount);
  });
  return amounts;
}

function isAskedHere(row: Uint32Array): boolean {
  if (rowKindOf(row) === RowKind.both || startedHere(row)) return true;
  return resolvesPending(row) ? rowKindOf(row) === RowKind.debitSide : isChained(row);
}

/**
 * The amount is stored under the timestamp of the transfer's row. If the transfer had a hold, it is
 * under that of the hold's row, which is also the transfer's own timestamp.
 */
function keyWordOf(row: Uint32Array): number {
  return hadHold(row) ? TransferWord.timestamp : TransferRowWord.rowTimestamp;
}
