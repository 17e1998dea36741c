/**
 * The amounts of balancing transfers in linked chains that span units. Such a transfer moves the
 * minimum of its requested amount and the available balance of each account that caps it. Later
 * transfers of the chain may spend that amount in any unit, so every unit must know it when it
 * checks the chain.
 *
 * The first unit with one of its accounts fixes the amount: exactly if it has all accounts that cap
 * it, and otherwise from a guess that comes with the request. The other account's unit verifies it.
 * If it is wrong, the chain is aborted and retried with the right amount as its guess.
 *
 * So a chain that starts in the unit of its capping accounts needs one attempt. Others need one
 * more for each unit that corrects guesses, and a few for each amount that depends on another
 * unit's. Meanwhile a busy account is reserved for the chain, so that its balance stays the same.
 */
import { hasAny, hasFlag } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { CrossingKind, OpenFlag, TransferFlag, TransferWord } from '../layout.ts';
import { balancesBoth } from '../row-kind.ts';
import { EXCLUSIVE, ticketOf } from '../state/priorities.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED } from '../status.ts';
import { balanceCredit, balanceDebit } from '../transfers/amount-rules.ts';
import { copy, equal, greater } from '../u128.ts';
import type { ChainMembers } from './members.ts';

const W = TransferWord;

/**
 * Computes the amount of a balancing transfer, which books at most what its accounts have. The
 * transfer is in `state.draft`, and is number `member` of a linked chain across units (shards).
 * Writes the amount to the draft and to `members.amounts`.
 *
 * `isSecond`: the unit of the transfer's other account came first, and had to assume an amount.
 * Returns false if that was wrong, so that the chain must be retried.
 */
export function fixAmount(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  isSecond: boolean,
): boolean {
  const { accounts, amount: limit, wanted, draft } = state;
  const { amounts, flags } = members;
  const at = member * 4;
  copy(members.requested, at, wanted, 0);
  copy(wanted, 0, limit, 0);
  const [debit, credit] = [cappingAccount(state, true), cappingAccount(state, false)];
  if (debit !== NO_ACCOUNT) balanceDebit(limit, accounts.pageOf(debit), accounts.offsetOf(debit));
  if (credit !== NO_ACCOUNT) {
    balanceCredit(limit, accounts.pageOf(credit), accounts.offsetOf(credit));
  }
  const fits = !greater(amounts, at, limit, 0);
  const isGuessed = hasAny(flags[member]!, OpenFlag.guessed);
  const isRight = !isSecond || equal(amounts, at, limit, 0) || (fits && !isGuessed);
  const isLocalOnly =
    !isSecond && !balancesElsewhere(state, true) && !balancesElsewhere(state, false);
  if (!fits || !isRight || isLocalOnly) copy(limit, 0, amounts, at);
  if (!isSecond && !equal(amounts, at, limit, 0)) flags[member]! |= OpenFlag.guessed;
  copy(amounts, at, draft, W.amount);
  return isRight;
}

/**
 * Called when a linked chain must be retried, because it guessed wrongly how much the balancing
 * transfer in `state.draft` can move. Asks the leader to keep newer requests off the local accounts
 * whose balances cap that amount, so that the corrected guess stays right.
 */
export function claimBalanced(state: LedgerState): void {
  for (const handle of [cappingAccount(state, true), cappingAccount(state, false)]) {
    if (handle !== NO_ACCOUNT) state.priorities.claim(handle, ticketOf(state) | EXCLUSIVE);
  }
}

/**
 * Returns the amount (u128, at `at` of `amount`) to store with this unit's decision on a transfer
 * of a linked chain across units, or null if none is needed. It is needed only for a booked
 * transfer that is capped at both accounts' balances, because auditors read its amount from the
 * decision.
 */
export function amountToReport(
  kind: number,
  status: number,
  words: Uint32Array,
  record: number,
  amount: Uint32Array,
  at: number,
): Uint32Array | null {
  const reports = kind === CrossingKind.chain && status === CREATED && balancesBoth(words, record);
  return reports ? amount.slice(at, at + 4) : null;
}

/**
 * Returns the debit or credit account of the transfer in `state.draft`, if its balance caps the
 * amount and it is in this unit. Otherwise NO_ACCOUNT.
 */
function cappingAccount(state: LedgerState, isDebit: boolean): AccountHandle {
  if (!isBalanced(state, isDebit)) return NO_ACCOUNT;
  return state.accounts.find(state.draft, isDebit ? W.debitAccountId : W.creditAccountId);
}

function balancesElsewhere(state: LedgerState, isDebit: boolean): boolean {
  const unit = isDebit ? state.debitUnitOf(state.draft, 0) : state.creditUnitOf(state.draft, 0);
  return isBalanced(state, isDebit) && unit !== state.unit;
}

function isBalanced({ draft }: LedgerState, isDebit: boolean): boolean {
  return hasFlag(draft, 0, isDebit ? TransferFlag.balancingDebit : TransferFlag.balancingCredit);
}
