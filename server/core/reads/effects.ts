import { RowKind, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { hadHold } from '../../../ledger/row-kind.ts';
import { add, subtract } from '../../../ledger/u128.ts';
import { flagsOf, rowKindOf, type Side } from './row.ts';

/** These are word offsets inside balances (BALANCES_WORDS). */
const COLUMNS = {
  debit: { pending: 0, posted: 4 },
  credit: { pending: 8, posted: 12 },
} as const;

type Step = (balances: Uint32Array, at: number, amount: Uint32Array, amountAt: number) => void;

/**
 * Turns an account's balances before a row into those after it. The row lies in `words` at `at`.
 * `resolved` is the row of the pending transfer that it posts or voids, or null.
 */
export function applyEffect(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: Side,
  resolved: Uint32Array | null,
): void {
  move(balances, words, at, side, resolved, add, subtract);
}

/**
 * Turns an account's balances after a row into those before it; the parameters are those of
 * `applyEffect`.
 */
export function undoEffect(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: Side,
  resolved: Uint32Array | null,
): void {
  move(balances, words, at, side, resolved, subtract, add);
}

function move(
  balances: Uint32Array,
  words: Uint32Array,
  at: number,
  side: Side,
  resolved: Uint32Array | null,
  give: Step,
  take: Step,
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
  // A crossing ends its hold. If the transfer is pending, the same amount is reserved again at
  // once.
  else if (hadHold(words, at)) take(balances, pending, words, amount);
  if ((flags & TransferFlag.pending) !== 0) give(balances, pending, words, amount);
  else if ((flags & TransferFlag.voidPendingTransfer) === 0) give(balances, posted, words, amount);
}
