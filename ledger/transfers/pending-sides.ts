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
import { addEarmark } from './earmark.ts';
import { setClosed, takeFromBalance } from './posting.ts';

const F = TransferFlag;

/**
 * Returns the debit account of the stored pending transfer at `p`, or the clearing account that
 * represents it if it is in another unit.
 */
export function debitAccountOf(state: LedgerState, pending: Uint32Array, p: number): AccountHandle {
  return accountOf(state, pending, p, TransferWord.debitAccountId, RowKind.creditSide);
}

/**
 * Returns the credit account of the stored pending transfer at `p`, or the clearing account that
 * represents it if it is in another unit.
 */
export function creditAccountOf(
  state: LedgerState,
  pending: Uint32Array,
  p: number,
): AccountHandle {
  return accountOf(state, pending, p, TransferWord.creditAccountId, RowKind.debitSide);
}

function accountOf(
  state: LedgerState,
  pending: Uint32Array,
  p: number,
  idWord: number,
  clearingKind: number,
): AccountHandle {
  const ledger = ledgerOf(pending, p);
  const account =
    rowKindOf(pending, p) === clearingKind
      ? findClearing(state, ledger, otherUnitOf(pending, p), clearingOf(pending, p))
      : state.accounts.find(pending, p + idWord);
  invariant(account !== NO_ACCOUNT, 'a pending transfer lost an account');
  return account;
}

/**
 * Subtracts the amount of the pending transfer at `p` from both accounts' pending balances. With
 * `reopens` (a void or expiry), it also reopens or unfreezes the accounts that the transfer closed
 * or froze.
 */
export function releasePending(
  state: LedgerState,
  debit: AccountHandle,
  credit: AccountHandle,
  pending: Uint32Array,
  p: number,
  reopens: boolean,
): void {
  const reserved = p + TransferWord.amount;
  takeFromBalance(state, debit, HotWord.debitsPending, pending, reserved);
  takeFromBalance(state, credit, HotWord.creditsPending, pending, reserved);
  if (!reopens) return;
  const flags = flagsOf(pending, p);
  if (hasAny(flags, F.closingDebit)) setClosed(state, debit, false);
  if (hasAny(flags, F.closingCredit)) setClosed(state, credit, false);
  if (hasAny(flags, BLOCKING)) liftBlock(state, pending, p);
}

/**
 * Queues a message that makes `farUnit` post, void or expire its side of the cross-unit pending
 * transfer at `p`, as this unit has already done. `kind` is a CrossingKind, and `flags` are
 * OpenFlag bits.
 */
export function notifyFarUnit(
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
  const slot = openCrossing(state, farUnit, kind, flags, record, at, 0);
  const released = pool.offsetOf(slot) + OpenRowWord.released;
  copy(pending, p + TransferWord.amount, pool.pageOf(slot), released);
  addEarmark(state, slot);
}
