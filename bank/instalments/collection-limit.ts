// A borrower's loans share one current account. A loan can reallocate its paid late charges to its
// own overdue instalment, but not to another loan's. So a collection must not pay late charges with
// money that another loan needs.
import { availableOf } from '../../client/index.ts';
import { max, min } from '../basics/bigint.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { loansOf } from '../loans/of-borrower.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { readHistory } from './history.ts';
import { accountIn, amortizationOn, type LoanState } from './loan-state.ts';

/**
 * Returns the most that a loan's direct debit for `day` may take from the shared current account,
 * so that paying its late charges leaves enough for the instalments of the borrower's other loans.
 * Undefined means no limit.
 */
export async function collectionLimit(state: LoanState, day: Day): Promise<bigint | undefined> {
  const [{ today }, { loan }] = [state, state.history];
  const available = availableOf(accountIn(state, 'current')!);
  const overdue = accountIn(state, 'overdue');
  if (!hasRulesV3(state) || !overdue || debitBalance(overdue) === 0n) return undefined;
  const [own, then] = [amortizationOn(state, today), amortizationOn(state, day)];
  const urgent = min(priorDebtOf(own), priorDebtOf(then));
  if (own.fees.lateOwed === 0n || available <= urgent) return undefined;
  // A balance of exactly what this loan asks for is meant for it.
  if (available === then.payable) return undefined;
  const others: Amortization[] = [];
  for (const one of await loansOf(loan.institution, loan.party))
    if (one.number !== loan.number && one.contract.instalments !== undefined)
      others.push(amortizationOn({ ...state, history: await readHistory(one) }, today));
  if (others.every(({ payOff, fees }) => payOff === fees.lateOwed)) return undefined;
  return urgent + surplusOf(available, [own, ...others], today);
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
    if (amortization.payOff === amortization.owed.fees) continue;
    const [next, ...rest] = amortization
      .finish()
      .map(({ due, principal, interest, paid }) => ({ due, unpaid: principal + interest - paid }))
      .filter(({ due, unpaid }) => due > today && unpaid > 0n);
    left -= next?.unpaid ?? 0n;
    later.push(...rest);
  }
  for (const { unpaid } of later.sort((a, b) => a.due - b.due)) {
    if (unpaid > left) break;
    left -= unpaid;
  }
  return max(0n, left);
}
