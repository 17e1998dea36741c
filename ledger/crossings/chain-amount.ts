/**
 * A balancing member of a chain over units moves the least of what it asks for and of the room on
 * each side that it balances. Later members may spend that amount in any unit, so every unit must
 * know it when it tests the chain. The first unit that has a side of the member fixes it: exactly if
 * it has all balanced sides, and else by the gateway's guess. The unit of the other side verifies
 * that. If it is wrong, the chain is given up and comes again with the right amount as its guess.
 *
 * So a chain that begins where its balanced accounts live needs one attempt. Others need one more for
 * each unit that corrects guesses, and a few for each amount that depends on another unit's. An
 * account that keeps changing is held still for them by its turn.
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
import type { Members } from './members.ts';

const W = TransferWord;

/**
 * Gives the balancing member in `state.stored` its amount, and keeps that in `members`. Returns
 * false if an earlier unit has taken another one. `isSecond`: the unit of its other side was earlier.
 */
export function fixAmount(
  state: LedgerState,
  members: Members,
  member: number,
  isSecond: boolean,
): boolean {
  const { accounts, amount: limit, asked, stored } = state;
  const { amounts, flags } = members;
  const at = member * 4;
  copy(members.requested, at, asked, 0);
  copy(asked, 0, limit, 0);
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

/** The member in `state.stored` was guessed wrong, and must not be so again. */
export function claimBalanced(state: LedgerState): void {
  for (const handle of [balancedOf(state, true), balancedOf(state, false)]) {
    if (handle !== NO_ACCOUNT) state.priorities.claim(handle, ticketOf(state) | EXCLUSIVE);
  }
}

/**
 * Returns what a decision on the member at `record` has to tell (DecisionRowWord.amount), or null.
 * Auditors take the amount of whatever balances both sides from there.
 */
export function amountToTell(
  kind: number,
  status: number,
  words: Uint32Array,
  record: number,
  amount: Uint32Array,
  at: number,
): Uint32Array | null {
  const tells = kind === CrossingKind.chain && status === CREATED && balancesBoth(words, record);
  return tells ? amount.slice(at, at + 4) : null;
}

/** Returns the account of that side if the member balances it and it is here. */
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
