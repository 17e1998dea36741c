/**
 * The amounts of balancing transfers in chains that span units. Such a member moves the minimum of
 * its requested amount and the headroom of each side that it balances. Later members may spend that
 * amount in any unit, so every unit must know it when it checks the chain.
 *
 * The first unit with a side of the member fixes the amount: exactly if it has all balanced sides,
 * and otherwise from the gateway's guess. The unit of the other side verifies it. If it is wrong,
 * the chain is aborted and retried with the right amount as its guess.
 *
 * So a chain that starts in the unit of its balanced accounts needs one attempt. Others need one
 * more for each unit that corrects guesses, and a few for each amount that depends on another
 * unit's. An exclusive account priority holds a busy account still meanwhile.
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
 * Determines the amount of the balancing chain member in `state.stored`, and writes it there and to
 * `members.amounts`. `isSecond`: the unit of the member's other side has checked it already.
 * Returns false if that unit assumed a wrong amount.
 */
export function fixAmount(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  isSecond: boolean,
): boolean {
  const { accounts, amount: limit, wanted, stored } = state;
  const { amounts, flags } = members;
  const at = member * 4;
  copy(members.requested, at, wanted, 0);
  copy(wanted, 0, limit, 0);
  const [debit, credit] = [balancedOf(state, true), balancedOf(state, false)];
  if (debit !== NO_ACCOUNT) balanceDebit(limit, accounts.pageOf(debit), accounts.offsetOf(debit));
  if (credit !== NO_ACCOUNT) {
    balanceCredit(limit, accounts.pageOf(credit), accounts.offsetOf(credit));
  }
  const fits = !greater(amounts, at, limit, 0);
  const isGuessed = hasAny(flags[member]!, OpenFlag.guessed);
  const isRight = !isSecond || equal(amounts, at, limit, 0) || (fits && !isGuessed);
  const isOursAlone =
    !isSecond && !balancesElsewhere(state, true) && !balancesElsewhere(state, false);
  if (!fits || !isRight || isOursAlone) copy(limit, 0, amounts, at);
  if (!isSecond && !equal(amounts, at, limit, 0)) flags[member]! |= OpenFlag.guessed;
  copy(amounts, at, stored, W.amount);
  return isRight;
}

/**
 * Requests exclusive priority on the local accounts that the chain member in `state.stored`
 * balances, so that they don't change before the retry with a corrected amount.
 */
export function claimBalanced(state: LedgerState): void {
  for (const handle of [balancedOf(state, true), balancedOf(state, false)]) {
    if (handle !== NO_ACCOUNT) state.priorities.claim(handle, ticketOf(state) | EXCLUSIVE);
  }
}

/**
 * Returns the booked amount (u128) to store with the decision on a chain member, or null unless the
 * member was booked and balances both sides. Auditors read such a transfer's amount from the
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
 * Returns the debit or credit account of the member in `state.stored`, if the member balances that
 * side and the account is in this unit. Otherwise NO_ACCOUNT.
 */
function balancedOf(state: LedgerState, isDebit: boolean): AccountHandle {
  if (!isBalanced(state, isDebit)) return NO_ACCOUNT;
  return state.accounts.find(state.stored, isDebit ? W.debitAccountId : W.creditAccountId);
}

function balancesElsewhere(state: LedgerState, isDebit: boolean): boolean {
  const unit = isDebit ? state.debitUnitOf(state.stored, 0) : state.creditUnitOf(state.stored, 0);
  return isBalanced(state, isDebit) && unit !== state.unit;
}

function isBalanced({ stored }: LedgerState, isDebit: boolean): boolean {
  return hasFlag(stored, 0, isDebit ? TransferFlag.balancingDebit : TransferFlag.balancingCredit);
}
