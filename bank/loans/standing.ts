import { debitBalance } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { chargeableOf, correctedOn, dueDatesOn, rounded } from '../interest/accrual.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { afterCharges, chargesDue } from './charge.ts';
import { creditAfter, readCredit } from './credit.ts';
import { limitsOf } from './limit.ts';
import type { Loan, LoanBalances } from './loan.ts';
import { unchargedOf } from './uncharged.ts';

export interface LineStanding extends LoanBalances {
  readonly limit: bigint;
  /** Principal drawn beyond the limit, after the limit was lowered or a repayment reversed. */
  readonly overLimit: bigint;
  /** Unrecovered amount of a written-off loan, or null if the loan is not written off. */
  readonly claim: bigint | null;
  readonly today: Day;
  readonly terms: Terms | undefined;
  readonly chargedThrough: Day;
  /**
   * Approximate interest of the closed days that are not charged yet, including the effect of
   * backdated bookings made today. Negative if the borrower is to be credited.
   */
  readonly uncharged: bigint;
  /** Total debt: principal, fees and interest, including interest that is not charged yet. */
  readonly owed: bigint;
}

/** Maximum number of days ahead for which a credit line's pay-off figure is computed. */
export const DAYS_AHEAD_MAX = 3_660;

/**
 * Returns the amount that repays a credit line in full on `day`, today or later, if nothing is
 * booked until then.
 */
export async function payOffOfLine(loan: Loan, day: Day): Promise<bigint> {
  const { terms, today } = await loan.institution.present();
  if (day < today || day > today + DAYS_AHEAD_MAX)
    throw new BankError(
      'bad_input',
      `day: a credit line has a pay-off figure from ${formatDay(today)} to ${formatDay(today + DAYS_AHEAD_MAX)}; take one of these days`,
    );
  if (day === today) return (await standingOfLine(loan)).owed;
  const [balances, [read]] = await Promise.all([loan.balances(), unchargedOf([loan], today)]);
  const charges = chargesDue(read!, day - 1, terms);
  // Only charges that end before a due day are booked. If one is negative, what exceeds the due
  // interest goes to the current account, and lowers no debt.
  const running = dueDatesOn(day).includes(loan.contract.dueDate) ? 0n : charges.pop()!.amount;
  const interest = debitBalance(read!.interestDue);
  const owed = afterCharges({ ...balances, interest }, charges);
  return owed.principal + owed.fees + owed.interest + running;
}

export async function standingOfLine(loan: Loan): Promise<LineStanding> {
  const present = await loan.institution.present();
  const { contract } = loan;
  const { today } = present;
  const [balances, credit, [read]] = await Promise.all([
    loan.balances(),
    readCredit(loan),
    unchargedOf([loan], today),
  ]);
  const limit = (await limitsOf(loan, credit)).at(-1)?.limit ?? 0n;
  const left = creditAfter({ ...credit, undrawn: balances.undrawn }, 0n);
  const { through, carried } = read!.charged;
  const first = Math.min(through + 1, today);
  const exact =
    carried +
    chargeableOf(present.terms, contract, read!.principal, first, today - 1) +
    correctedOn(present.terms, contract, read!.principal, today);
  const terms = termsOn(present.terms, contract.product, today);
  const uncharged = rounded(exact, terms?.rounding ?? 'carry').amount;
  const owed = balances.principal + balances.fees + balances.interest + uncharged;
  return {
    ...balances,
    ...left,
    limit,
    claim: credit.claim,
    today,
    terms,
    chargedThrough: through,
    uncharged,
    owed,
  };
}
