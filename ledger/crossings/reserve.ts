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
  balances,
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
import { limitToBalance, OK } from '../transfers/amount-rules.ts';
import { chooseClearing, clearingAt, needChosen } from '../transfers/clearing.ts';
import { earmark, earmarkOn } from '../transfers/earmark.ts';
import { importedTransferStatus } from '../transfers/import-rules.ts';
import { addToColumn, bookMovement, noteRequested, setClosed } from '../transfers/posting.ts';
import { statusOfSide } from '../transfers/side-rules.ts';
import { copy, equal } from '../u128.ts';

const F = TransferFlag;

/**
 * The prepare step of the two-phase commit: checks the rules for `local`, this unit's account of a
 * cross-unit transfer, reserves the amount and opens the crossing to `otherUnit`. Returns
 * `crossing_opened`, a refusal, or an internal status that makes the gateway retry.
 */
export function reserve(
  state: LedgerState,
  event: Uint32Array,
  eventAt: number,
  own: AccountHandle,
  otherUnit: number,
): number {
  invariant(own !== NO_ACCOUNT, 'a crossing starts without an account in this unit');
  invariant(otherUnit !== state.unit, 'a crossing leads to its own unit');
  invariant(!state.chain.open, 'a crossing opens where a chain could not undo it');
  invariant(!resolves(event, eventAt), 'a post or void crosses as a new transfer');
  if (isEarmarked(event, eventAt) && state.ruleVersion < RuleVersion.common) {
    return InternalStatus.not_across_units;
  }
  if (!mayOpen(state, otherUnit)) return InternalStatus.in_flight;
  state.prepares = true;
  const isCredit = startsAtCredit(event, eventAt);
  const [ownDebit, ownCredit] = isCredit ? [NO_ACCOUNT, own] : [own, NO_ACCOUNT];
  const isCapped = balances(event, eventAt);
  if (isCapped) limitToBalance(state, event, eventAt, ownDebit, ownCredit);
  const words = isCapped ? state.stored : event;
  const at = isCapped ? 0 : eventAt;
  const ledger = ledgerOf(words, at);
  if (state.accounts.ledgerOf(own) !== ledger) {
    return TransferStatus.transfer_must_have_the_same_ledger_as_accounts;
  }
  if (isImported(words, at)) {
    const imported = importedTransferStatus(state, words, at, ownDebit, ownCredit);
    if (imported !== OK) return imported;
  }
  const amount = at + TransferWord.amount;
  const side = isCredit ? 'debit' : 'credit';
  const chosen = chooseClearing(state, ledger, otherUnit, side, words, amount);
  const { lo, hi } = state.time;
  const status = isCredit
    ? statusOfSide(state, words, at, lo, hi, chosen, own)
    : statusOfSide(state, words, at, lo, hi, own, chosen);
  if (status !== OK) return status;
  const other = needChosen(state, chosen, ledger, otherUnit);
  const clearing = clearingAt(state, other);
  const debit = isCredit ? other : own;
  const credit = isCredit ? own : other;
  const asks = state.wantsBalances ? OpenFlag.balances : 0;
  if (isCredit) state.outcome.credit = own;
  else state.outcome.debit = own;
  if (state.isSerializable || isEarmarked(words, at)) {
    const place = openCrossing(state, otherUnit, CrossingKind.earmarked, asks, words, at, clearing);
    const requested = state.channels.pool.offsetOf(place) + OpenRowWord.requested;
    copy(event, eventAt + TransferWord.amount, state.channels.pool.pageOf(place), requested);
    earmarkOn(state, place, debit, credit);
    return InternalStatus.crossing_opened;
  }
  addToColumn(state, debit, HotWord.debitsPending, words, amount);
  addToColumn(state, credit, HotWord.creditsPending, words, amount);
  if (hasFlag(words, at, isCredit ? F.closingCredit : F.closingDebit)) setClosed(state, own, true);
  const reservation = rowKindOn(RowKind.reservation, clearing);
  bookMovement(state, words, at, debit, credit, reservation, otherUnit);
  if (isCapped && !equal(words, amount, event, eventAt + TransferWord.amount)) {
    noteRequested(state, event, eventAt + TransferWord.amount);
  }
  earmark(state, openCrossing(state, otherUnit, CrossingKind.transfer, asks, words, at, clearing));
  return InternalStatus.crossing_opened;
}
