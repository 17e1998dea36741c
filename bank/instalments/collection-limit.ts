// A borrower's loans share one current account. A loan can reallocate its paid late charges and its
// prepayments to its own overdue instalment, but not to another loan's. So a collection must not take
// money that another loan needs, for late charges or for an instalment that prepayments can cover.
import { availableOf } from '../../client/index.ts';
import { max, min, sum } from '../basics/bigint.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { loansOf } from '../loans/of-borrower.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { readHistory } from './history.ts';
import { accountIn, amortizationOn, type LoanState } from './loan-state.ts';

/**
 * Returns the most that a loan's direct debit for `day` may take from the shared current account.
 * Undefined means no limit.
 */
export async function collectionLimit(state: LoanState, day: Day): Promise<bigint | undefined> {
  return (await limitWhilePrepaid(state)) ?? limitOfLateCharges(state, day);
}

/**
 * If the loan has prepaid its last instalments, returns a limit that leaves the borrower's other loans
 * what falls due on them before this loan's next instalment, as far as the prepayments can make up for it.
 */
async function limitWhilePrepaid(state: LoanState): Promise<bigint | undefined> {
  if (state.history.agreement.early !== 'last') return undefined;
  const own = amortizationOn(state, state.today);
  const covered = min(own.due, own.schedule.prepaid.principal);
  if (covered === 0n) return undefined;
  const needs = (await otherLoansOf(state)).map((other) => {
    const dueNow = priorDebtOf(other);
    const sooner = comingInstalments(other, state.today).filter(({ due }) => due < own.nextDue);
    return dueNow + sum(sooner.map(({ unpaid }) => unpaid));
  });
  if (sum(needs) === 0n) return undefined;
  return max(priorDebtOf(own) - covered, availableOf(accountIn(state, 'current')!) - sum(needs));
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

/** Returns the unpaid instalments that fall due after `today`, in order. It advances `amortization` to its end. */
function comingInstalments(amortization: Amortization, today: Day): { due: Day; unpaid: bigint }[] {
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
    const [next, ...rest] = comingInstalments(amortization, today);
    left -= next?.unpaid ?? 0n;
    later.push(...rest);
  }
  for (const { unpaid } of later.sort((a, b) => a.due - b.due)) {
    if (unpaid > left) break;
    left -= unpaid;
  }
  return max(0n, left);
}
