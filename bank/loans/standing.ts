import type { Day } from '../basics/dates.ts';
import { interestOf, rounded } from '../interest/accrual.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { chargedSoFar } from './charge.ts';
import type { Loan, LoanBalances } from './loan.ts';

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
  const [balances, { through, carried }] = await Promise.all([loan.balances(), chargedSoFar(loan)]);
  const first = Math.min(through + 1, today);
  const parts = interestOf(
    present.terms,
    contract,
    await loan.principalSince(first, today),
    first,
    today - 1,
  );
  const terms = termsOn(present.terms, contract.product, today);
  const uncharged =
    first === today ? 0n : rounded(parts + carried, terms?.rounding ?? 'carry').amount;
  return { ...balances, today, terms, chargedThrough: through, uncharged };
}
