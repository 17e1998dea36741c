import { flagsOf } from '../../../ledger/fields.ts';
import { RowKind, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { hadReservation } from '../../../ledger/row-kind.ts';
import { add, subtract } from '../../../ledger/u128.ts';
import { rowKindOf, type TransferSide } from './row.ts';

/** Word offsets of the 4 u128 amounts within packed balances (BALANCES_WORDS). */
const COLUMNS = {
  debit: { pending: 0, posted: 4 },
  credit: { pending: 8, posted: 12 },
} as const;

type BalanceOp = (balances: Uint32Array, at: number, amount: Uint32Array, amountAt: number) => void;

/**
 * Applies the transfer row at `words[at]` in place to the balances of the account on its `side`.
 * `resolved` is the pending transfer that the row posts or voids, or null.
 */
export function applyEffect(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: TransferSide,
  resolved: Uint32Array | null,
): void {
  move(balances, words, at, side, resolved, add, subtract);
}

/**
 * Undoes the transfer row at `words[at]` in place on the balances of the account on its `side`.
 * `resolved` is the pending transfer that the row posts or voids, or null.
 */
export function undoEffect(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: TransferSide,
  resolved: Uint32Array | null,
): void {
  move(balances, words, at, side, resolved, subtract, add);
}

function move(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: TransferSide,
  resolved: Uint32Array | null,
  give: BalanceOp,
  take: BalanceOp,
): void {
  const { pending, posted } = COLUMNS[side];
  const amount = at + TransferWord.amount;
  switch (rowKindOf(words, at)) {
    case RowKind.reservation:
      give(balances, pending, words, amount);
      return;
    case RowKind.release:
    case RowKind.expiry:
    case RowKind.debitSideExpiry:
    case RowKind.creditSideExpiry:
      take(balances, pending, words, amount);
      return;
    default:
  }
  const flags = flagsOf(words, at);
  if (resolved !== null) take(balances, pending, resolved, TransferWord.amount);
  // A cross-unit transfer ends its reservation. If it is pending, the same amount is reserved again
  // below.
  else if (hadReservation(words, at)) take(balances, pending, words, amount);
  if ((flags & TransferFlag.pending) !== 0) give(balances, pending, words, amount);
  else if ((flags & TransferFlag.voidPendingTransfer) === 0) give(balances, posted, words, amount);
}
