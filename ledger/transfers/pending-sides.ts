import { BLOCKING } from '../block.ts';
import { flagsOf, hasAny, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { OpenRowWord, RowKind, TransferFlag, TransferWord } from '../layout.ts';
import { clearingOf, otherUnitOf, rowKindOf } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { openCrossing } from '../state/open-crossing.ts';
import type { LedgerState } from '../state/state.ts';
import { copy } from '../u128.ts';
import { liftBlock } from './block-rules.ts';
import { findClearing } from './clearing.ts';
import { earmark } from './earmark.ts';
import { setClosed, takeFromColumn } from './posting.ts';

const F = TransferFlag;

/**
 * Returns the pending transfer's debit account. In the far unit of one that had crossed this is the
 * clearing account.
 */
export function debitOf(state: LedgerState, pending: Uint32Array, p: number): AccountHandle {
  return accountOf(state, pending, p, TransferWord.debitAccountId, RowKind.creditSide);
}

/**
 * Returns the pending transfer's credit account. In the home unit of one that had crossed this is
 * the clearing account.
 */
export function creditOf(state: LedgerState, pending: Uint32Array, p: number): AccountHandle {
  return accountOf(state, pending, p, TransferWord.creditAccountId, RowKind.debitSide);
}

function accountOf(
  state: LedgerState,
  pending: Uint32Array,
  p: number,
  idWord: number,
  clearingLeg: number,
): AccountHandle {
  const ledger = ledgerOf(pending, p);
  const account =
    rowKindOf(pending, p) === clearingLeg
      ? findClearing(state, ledger, otherUnitOf(pending, p), clearingOf(pending, p))
      : state.accounts.find(pending, p + idWord);
  invariant(account !== NO_ACCOUNT, 'a pending transfer lost an account');
  return account;
}

/**
 * Gives back what the pending transfer reserved. With `reopens` the accounts that it closed are
 * open again, and a block is lifted. A clearing account is never closed.
 */
export function release(
  state: LedgerState,
  debit: AccountHandle,
  credit: AccountHandle,
  pending: Uint32Array,
  p: number,
  reopens: boolean,
): void {
  const reserved = p + TransferWord.amount;
  takeFromColumn(state, debit, HotWord.debitsPending, pending, reserved);
  takeFromColumn(state, credit, HotWord.creditsPending, pending, reserved);
  if (!reopens) return;
  const flags = flagsOf(pending, p);
  if (hasAny(flags, F.closingDebit)) setClosed(state, debit, false);
  if (hasAny(flags, F.closingCredit)) setClosed(state, credit, false);
  if (hasAny(flags, BLOCKING)) liftBlock(state, pending, p);
}

/**
 * Opens a crossing by which the far unit of the pending transfer at `p` learns of its resolution,
 * which is final.
 */
export function tellResolution(
  state: LedgerState,
  farUnit: number,
  kind: number,
  flags: number,
  record: Uint32Array,
  at: number,
  pending: Uint32Array,
  p: number,
): void {
  const { pool } = state.channels;
  const place = openCrossing(state, farUnit, kind, flags, record, at, 0);
  const released = pool.offsetOf(place) + OpenRowWord.released;
  copy(pending, p + TransferWord.amount, pool.pageOf(place), released);
  earmark(state, place);
}
