import { flagsOf } from '../../../ledger/fields.ts';
import { RowKind, TransferFlag, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import {
  hadReservation,
  isChained,
  resolvesPending,
  startedHere,
} from '../../../ledger/row-kind.ts';
import { rowKindOf, rowTimestampOf } from '../reads/row.ts';
import type { ReadSource } from '../reads/source.ts';
import { concat, u64At } from '../words.ts';

/** The flags of transfers whose booked amount may differ from the requested one. */
const ADJUSTED =
  TransferFlag.postPendingTransfer |
  TransferFlag.voidPendingTransfer |
  TransferFlag.balancingDebit |
  TransferFlag.balancingCredit;

/**
 * A transfer may book another amount than the client requested, as a balancing transfer does.
 * Returns the requested amounts of such transfers among `rows`, keyed by their time of booking in
 * this unit. A cross-unit transfer may be missing, because usually only the unit that started it
 * stores that amount.
 */
export function requestedAmounts(
  { machine, books }: ReadSource,
  rows: readonly Uint32Array[],
): ReadonlyMap<bigint, Uint32Array> {
  const amounts = new Map<bigint, Uint32Array>();
  const others: Uint32Array[] = [];
  for (const row of rows) {
    if (!isRequestedHere(row) || (flagsOf(row) & ADJUSTED) === 0) continue;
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

function isRequestedHere(row: Uint32Array): boolean {
  if (rowKindOf(row) === RowKind.both || startedHere(row)) return true;
  return resolvesPending(row) ? rowKindOf(row) === RowKind.debitSide : isChained(row);
}

/**
 * The amount that a client originally requested is stored apart from its transfer, keyed by a
 * timestamp. Returns the word offset of that key in the transfer's row. The key is the time of
 * booking in this unit or, if a cross-unit transfer first reserved its amount here, the transfer's
 * own timestamp.
 */
function keyWordOf(row: Uint32Array): number {
  return hadReservation(row) ? TransferWord.timestamp : TransferRowWord.rowTimestamp;
}
