/**
 * A transfer between two units (a crossing) is a two-phase commit in which the last participant
 * decides. Each step is an event in one unit's log:
 *
 * 1. Prepare (this file): the originating unit, usually the debit account's, checks its side and
 *    earmarks (reserves) the amount.
 * 2. Decide (decide.ts): the other unit checks its side, and books it or refuses. The transfer
 *    takes effect here.
 * 3. Complete (complete.ts): the originating unit books its side, or drops the earmark.
 *
 * Every step is idempotent, because messages may be repeated. README.md explains the protocol.
 */

import { hasFlag, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  OpenFlag,
  OpenRowWord,
  RowKind,
  RuleVersion,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import {
  isBalancing,
  isEarmarked,
  isImported,
  resolves,
  rowKindOn,
  startsAtCredit,
} from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { mayOpen, openCrossing } from '../state/open-crossing.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { statusOfAccounts } from '../transfers/account-rules.ts';
import { limitToBalance, OK } from '../transfers/amount-rules.ts';
import { chooseClearing, clearingAt, needChosen } from '../transfers/clearing.ts';
import { addEarmark, addEarmarkOn } from '../transfers/earmark.ts';
import { importedTransferStatus } from '../transfers/import-rules.ts';
import { addToBalance, bookWithoutId, recordRequested, setClosed } from '../transfers/posting.ts';
import { copy, equal } from '../u128.ts';

const F = TransferFlag;

/**
 * The prepare step of the two-phase commit: checks the rules for `local`, this unit's account of a
 * cross-unit transfer, reserves the amount and queues the transfer for `otherUnit` to decide.
 * Returns `crossing_opened` on success, or else a refusal or an internal status that causes a
 * retry.
 */
export function prepareCrossing(
  state: LedgerState,
  event: Uint32Array,
  eventAt: number,
  local: AccountHandle,
  otherUnit: number,
): number {
  invariant(local !== NO_ACCOUNT, 'a crossing starts without an account in this unit');
  invariant(otherUnit !== state.unit, 'a crossing leads to its own unit');
  invariant(!state.chain.open, 'a crossing opens inside an undoable chain');
  invariant(!resolves(event, eventAt), 'a post or void is prepared as a new crossing');
  if (isEarmarked(event, eventAt) && state.ruleVersion < RuleVersion.common) {
    return InternalStatus.not_across_units;
  }
  if (!mayOpen(state, otherUnit)) return InternalStatus.in_flight;
  state.prepares = true;
  const isCredit = startsAtCredit(event, eventAt);
  const [localDebit, localCredit] = isCredit ? [NO_ACCOUNT, local] : [local, NO_ACCOUNT];
  const isCapped = isBalancing(event, eventAt);
  if (isCapped) limitToBalance(state, event, eventAt, localDebit, localCredit);
  const words = isCapped ? state.draft : event;
  const at = isCapped ? 0 : eventAt;
  const ledger = ledgerOf(words, at);
  if (state.accounts.ledgerOf(local) !== ledger) {
    return TransferStatus.transfer_must_have_the_same_ledger_as_accounts;
  }
  if (isImported(words, at)) {
    const imported = importedTransferStatus(state, words, at, localDebit, localCredit);
    if (imported !== OK) return imported;
  }
  const amount = at + TransferWord.amount;
  const side = isCredit ? 'debit' : 'credit';
  const chosen = chooseClearing(state, ledger, otherUnit, side, words, amount);
  const { lo, hi } = state.time;
  const status = isCredit
    ? statusOfAccounts(state, words, at, lo, hi, chosen, local)
    : statusOfAccounts(state, words, at, lo, hi, local, chosen);
  if (status !== OK) return status;
  const other = needChosen(state, chosen, ledger, otherUnit);
  const clearing = clearingAt(state, other);
  const debit = isCredit ? other : local;
  const credit = isCredit ? local : other;
  const flags = state.wantsBalances ? OpenFlag.balances : 0;
  if (isCredit) state.outcome.credit = local;
  else state.outcome.debit = local;
  if (state.isSerializable || isEarmarked(words, at)) {
    const slot = openCrossing(state, otherUnit, CrossingKind.earmarked, flags, words, at, clearing);
    const requested = state.channels.pool.offsetOf(slot) + OpenRowWord.requested;
    copy(event, eventAt + TransferWord.amount, state.channels.pool.pageOf(slot), requested);
    addEarmarkOn(state, slot, debit, credit);
    return InternalStatus.crossing_opened;
  }
  addToBalance(state, debit, HotWord.debitsPending, words, amount);
  addToBalance(state, credit, HotWord.creditsPending, words, amount);
  if (hasFlag(words, at, isCredit ? F.closingCredit : F.closingDebit))
    setClosed(state, local, true);
  const reservation = rowKindOn(RowKind.reservation, clearing);
  bookWithoutId(state, words, at, debit, credit, reservation, otherUnit);
  if (isCapped && !equal(words, amount, event, eventAt + TransferWord.amount)) {
    recordRequested(state, event, eventAt + TransferWord.amount);
  }
  addEarmark(
    state,
    openCrossing(state, otherUnit, CrossingKind.transfer, flags, words, at, clearing),
  );
  return InternalStatus.crossing_opened;
}
