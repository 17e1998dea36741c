// What arrears cost an instalment loan: late fees, penalty interest, and non-accrual of its
// interest.
import type { Day } from '../basics/dates.ts';
import type { LateRules } from '../interest/terms.ts';
import type { AmortizationState } from './amortization-state.ts';
import { type InstalmentRow, isUnpaid } from './rows.ts';

/**
 * Returns the day from which the current arrears put the loan on non-accrual, or Infinity for
 * never.
 */
export function nonAccrualFrom(loan: AmortizationState, terms: LateRules | undefined): Day {
  const since = terms?.nonAccrualDays ? loan.unpaidSince : null;
  return since === null ? Number.POSITIVE_INFINITY : since + terms!.nonAccrualDays;
}

/**
 * Charges penalty interest on the overdue principal from today until before `to`. On non-accrual it
 * also suspends that penalty and `exactInterest`, those days' ordinary interest in fractions of a
 * minor unit.
 */
export function accruePenalty(loan: AmortizationState, exactInterest: bigint, to: Day): void {
  const { lateness, schedule, day } = loan;
  const { terms } = lateness;
  if (terms === undefined || loan.unpaidSince === null || day < lateness.firstDay) return;
  const overdue = loan.due - loan.owed.interest;
  const cost = loan.interest.timetable.costOf(terms.penaltyRate, day, to);
  const penalty = lateness.addPenalty(overdue * cost);
  loan.chargeFee(penalty, 'penalty', schedule.rows.at(schedule.next - 1).due);
  if (day >= nonAccrualFrom(loan, terms)) lateness.suspend(exactInterest, penalty);
}

/**
 * Returns the unpaid instalments that are overdue long enough for a late fee, and have had none.
 */
export function rowsOwingLateFee({
  lateness: { terms },
  schedule,
  day,
}: AmortizationState): InstalmentRow[] {
  if (!terms?.fee) return [];
  const { rows, oldestUnpaid, next, agreement } = schedule;
  return rows
    .slice(oldestUnpaid, Math.min(next, agreement.count))
    .filter((row) => !row.hasLateFee && day - row.due > terms.feeDays && isUnpaid(row));
}

/**
 * Charges a late fee, once, for each instalment that is overdue long enough. The amount is that of
 * the product's terms in force yesterday.
 */
export function chargeLateFees(loan: AmortizationState): void {
  for (const row of rowsOwingLateFee(loan)) {
    const { fee } = loan.lateness.terms!;
    row.hasLateFee = true;
    loan.chargeFee(fee, 'late', row.due);
    loan.lateness.charged += fee;
  }
}

/**
 * Caps the amounts in suspense (non-accrual) at what is still owed. Call it whenever a debt has
 * shrunk.
 */
export function capSuspended({ lateness, owed, accruedNotDue }: AmortizationState): void {
  lateness.limitTo({ fees: owed.fees, interest: owed.interest + accruedNotDue });
}
