/**
 * A crossing is a transfer between accounts of two units. It takes three steps, each an event in
 * one unit's log. The unit where it starts, as a rule that of the debit account, tests its side and
 * earmarks the amount (this file). The other unit tests its own side, and books it or refuses
 * (decide.ts). The first unit then books the transfer or drops the earmark (complete.ts). Each side
 * is booked against a clearing account for the other unit, so each unit balances by itself at every
 * step.
 *
 * This is a two-phase commit in which the last participant decides, and the transfer takes effect
 * at that moment. There is no coordinator to lose, since the open crossing and the decision are both
 * replicated state. An earmark shows in no balance and holds up only those whose result could depend
 * on it (transfers/undecided.ts). Whoever has an earmark never waits elsewhere, but gives way, so
 * nobody waits in a circle. No timeout decides anything: while the other unit is away, the earmark
 * stays.
 *
 * The ledger sends nothing. The caller reads the open crossings from the machine, asks until it has
 * an answer, and proposes that (server/core/unit/crossings.ts). Any step may come twice. So
 * crossings to a unit are numbered, that unit repeats its decision on a number until it hears that
 * the crossing is complete, and a second completion does nothing. Meanwhile the transfer's id gets
 * `in_flight` in the unit where it started.
 *
 * Other kinds of crossings use the same numbers and steps: the members of a chain over units
 * (chain-member.ts, machine/chain-over-units.ts), a post or void, which goes as a chain of one, and
 * an expiry, which the far unit can't refuse (follow-home.ts).
 *
 * Rules before RuleVersion.serializable reserved most amounts by a `reservation` row instead, and counted
 * every open crossing as spent. Old logs are still applied so.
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
 * Begins a transfer in the unit where its crossing starts, if all rules of that side allow it. `own`
 * is the account there. The transfer is booked when the crossing is complete.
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
  const isBalancing = balances(event, eventAt);
  if (isBalancing) limitToBalance(state, event, eventAt, ownDebit, ownCredit);
  const words = isBalancing ? state.stored : event;
  const at = isBalancing ? 0 : eventAt;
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
  if (isBalancing && !equal(words, amount, event, eventAt + TransferWord.amount)) {
    noteRequested(state, event, eventAt + TransferWord.amount);
  }
  earmark(state, openCrossing(state, otherUnit, CrossingKind.transfer, asks, words, at, clearing));
  return InternalStatus.crossing_opened;
}
