import type { Day } from '../basics/dates.ts';
import { chargeableOf, rounded } from '../interest/accrual.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import type { Loan, LoanBalances } from './loan.ts';
import { unchargedOf } from './uncharged.ts';

export interface Standing extends LoanBalances {
  readonly today: Day;
  readonly terms: Terms | undefined;
  readonly chargedThrough: Day;
  /** A repayment would now be charged about this much first: the interest of the closed days since. */
  readonly uncharged: bigint;
}

export async function standingOf(loan: Loan): Promise<Standing> {
  const { contract } = loan;
  const present = await loan.institution.present({ isFresh: true });
  const { today } = present;
  const [balances, [read]] = await Promise.all([loan.balances(), unchargedOf([loan], today)]);
  const { through, carried } = read!.charged;
  const first = Math.min(through + 1, today);
  const parts = chargeableOf(present.terms, contract, read!.principal, first, today - 1);
  const terms = termsOn(present.terms, contract.product, today);
  const uncharged =
    first === today ? 0n : rounded(parts + carried, terms?.rounding ?? 'carry').amount;
  return { ...balances, today, terms, chargedThrough: through, uncharged };
}
