// A borrower's loans share one current account. A loan can reallocate its paid late charges and its
// prepayments to its own overdue instalment, but not to another debt. So a collection must not take
// money that another debt needs, for late charges or for an instalment that prepayments can cover.
import { availableOf } from '../../client/index.ts';
import { max, min, sum } from '../basics/bigint.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { loansOf } from '../loans/of-borrower.ts';
import { DAYS_AHEAD_MAX, payOffOfLine, standingOfLine } from '../loans/standing.ts';
import { unpaidInterestOf } from '../overdrafts/interest.ts';
import { readFunds } from '../overdrafts/limit.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { readHistory } from './history.ts';
import { accountIn, amortizationOn, type LoanState } from './loan-state.ts';
import { allowanceOf } from './overdraft-allowance.ts';

/**
 * Returns the most that a loan's direct debit for `day` may take from the shared current account.
 * Undefined means no limit.
 */
export async function collectionLimit(state: LoanState, day: Day): Promise<bigint | undefined> {
  const limits = [await limitWhilePrepaid(state, day), await limitOfLateCharges(state, day)];
  const given = limits.filter((limit) => limit !== undefined);
  return given.length === 0 ? undefined : given.reduce(min);
}

/**
 * Returns a limit for a loan whose prepayments can cover what is due on `day`. The loan then leaves
 * the money that the borrower's other loans need before its next due day. If 700 are due and prepaid,
 * another loan needs 100, and the account has 300, it collects 200. It uses an overdraft limit only
 * if that pays the whole instalment.
 */
export async function limitWhilePrepaid(state: LoanState, day: Day): Promise<bigint | undefined> {
  if (state.history.agreement.early !== 'last') return undefined;
  const own = amortizationOn(state, day);
  const covered = coverableOf(own);
  if (covered === 0n) return undefined;
  const ofLoans = (await otherLoansOf(state)).map((other) => {
    const [dueNow, prepaid] = [priorDebtOf(other), reclaimableOf(other)];
    const sooner = advanceToEnd(other, state.today).filter(({ due }) => due < own.nextDue);
    return max(0n, dueNow + sum(sooner.map(({ unpaid }) => unpaid)) - prepaid);
  });
  const available = availableOf(accountIn(state, 'current')!);
  let needed = sum(ofLoans) + (await neededByCreditLines(state, own.nextDue));
  if (available + (await allowanceOf(state, day)) - needed < priorDebtOf(own))
    needed += await limitAndInterestOfOverdraft(state);
  return needed === 0n ? undefined : max(priorDebtOf(own) - covered, available - needed);
}

/** Returns what the borrower's credit lines will owe by `day`, apart from principal within their limits. */
async function neededByCreditLines(state: LoanState, day: Day): Promise<bigint> {
  const { institution, party } = state.history.loan;
  const until = Math.min(Math.max(day, state.today), state.today + DAYS_AHEAD_MAX);
  let needed = 0n;
  for (const line of await loansOf(institution, party)) {
    if (line.contract.instalments !== undefined) continue;
    // Another program may have created an account with a line's id, but without the line's other accounts.
    const ids = [line.account('undrawn'), line.account('interestDue'), line.account('feesDue')];
    if ((await institution.client.lookupAccounts(ids)).length < ids.length) continue;
    const { principal, overLimit } = await standingOfLine(line);
    needed += max(0n, (await payOffOfLine(line, until)) - principal) + overLimit;
  }
  return needed;
}

/** Returns the current account's overdraft limit, plus the overdraft interest that is not yet debited. */
async function limitAndInterestOfOverdraft(state: LoanState): Promise<bigint> {
  const { institution, party } = state.history.loan;
  const overdraft = await Overdraft.find(institution, state, party);
  if (overdraft === null) return 0n;
  const [funds] = await readFunds(institution, [overdraft.account('current')]);
  return funds!.limit + (await unpaidInterestOf(overdraft, state)).interest;
}

/** Returns how much of what is due a loan's prepayments will cover if it is still unpaid at the day's end. */
export function coverableOf(amortization: Amortization): bigint {
  return min(amortization.due, reclaimableOf(amortization));
}

/** Returns the prepaid principal that would cover an overdue instalment, under the rules in force. */
function reclaimableOf({ rules, schedule }: Amortization): bigint {
  const applies = rules.prepaymentsReclaimed && schedule.agreement.early === 'last';
  return applies ? schedule.prepaid.principal : 0n;
}

/** Returns a limit with which paying late charges leaves enough for the instalments of the borrower's other loans. */
async function limitOfLateCharges(state: LoanState, day: Day): Promise<bigint | undefined> {
  const { today } = state;
  const available = availableOf(accountIn(state, 'current')!);
  const overdue = accountIn(state, 'overdue');
  if (!hasRulesV3(state) || !overdue || debitBalance(overdue) === 0n) return undefined;
  const [own, then] = [amortizationOn(state, today), amortizationOn(state, day)];
  const urgent = min(priorDebtOf(own), priorDebtOf(then));
  if (own.fees.lateOwed === 0n || available <= urgent) return undefined;
  // A balance of exactly what this loan asks for is meant for it.
  if (available === then.payable) return undefined;
  const others = await otherLoansOf(state);
  if (others.every(({ payOff, fees }) => payOff === fees.lateOwed)) return undefined;
  return urgent + surplusOf(available, [own, ...others], today);
}

/** Computes the borrower's other instalment loans as of today. */
async function otherLoansOf(state: LoanState): Promise<Amortization[]> {
  const { loan } = state.history;
  const others: Amortization[] = [];
  for (const one of await loansOf(loan.institution, loan.party))
    if (one.number !== loan.number && one.contract.instalments !== undefined)
      others.push(amortizationOn({ ...state, history: await readHistory(one) }, state.today));
  return others;
}

/** Advances a loan to its end, and returns the unpaid instalments that fall due after `today`, in order. */
function advanceToEnd(amortization: Amortization, today: Day): { due: Day; unpaid: bigint }[] {
  if (amortization.payOff === amortization.owed.fees) return [];
  return amortization
    .finish()
    .map(({ due, principal, interest, paid }) => ({ due, unpaid: principal + interest - paid }))
    .filter(({ due, unpaid }) => due > today && unpaid > 0n);
}

/** Returns the debts that are paid before late charges: due instalments and ordinary fees. */
function priorDebtOf({ due, owed, fees }: Amortization): bigint {
  return due + owed.fees - fees.lateOwed;
}

/**
 * Returns what is left of `available` after all loans' due debts, each loan's next instalment, and
 * as many later instalments as it covers in full.
 */
function surplusOf(available: bigint, amortizations: readonly Amortization[], today: Day): bigint {
  let left = available;
  const later: { due: Day; unpaid: bigint }[] = [];
  for (const amortization of amortizations) {
    left -= priorDebtOf(amortization);
    const [next, ...rest] = advanceToEnd(amortization, today);
    left -= next?.unpaid ?? 0n;
    later.push(...rest);
  }
  for (const { unpaid } of later.sort((a, b) => a.due - b.due)) {
    if (unpaid > left) break;
    left -= unpaid;
  }
  return max(0n, left);
}
