import { min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { Debts } from '../interest/terms.ts';
import type { Agreement } from './agreement.ts';
import { Fees } from './fees.ts';
import { InstalmentSchedule } from './instalment-schedule.ts';
import { InterestAccrual } from './interest-accrual.ts';
import { type Earnings, Lateness } from './lateness.ts';
import type { DayRules } from './rule-versions.ts';

const noDebts = (): Debts => ({ fees: 0n, interest: 0n, principal: 0n });

/**
 * The debts, running totals and schedule of an instalment loan on one day, in minor units. Only the
 * subclass `Amortization` and its helpers in this folder change it.
 */
export abstract class AmortizationState {
  /** Outstanding debts. `interest` counts only interest that has fallen due. */
  readonly owed = noDebts();
  /** Total repaid of each debt. */
  readonly paid = noDebts();
  /** Total waived of each debt. */
  readonly waived = noDebts();
  /** Total written off of each debt. */
  readonly writtenOff = noDebts();
  /**
   * The part of the written-off debts that was in suspense (non-accrual), and so never was income.
   */
  readonly writtenOffSuspense: Earnings = { fees: 0n, interest: 0n };
  /**
   * Net change of each debt's repaid total (`paid`) from moving money that had paid late charges, or
   * prepaid the last instalments, to overdue instalments.
   */
  readonly reallocated = noDebts();
  /** Total of overdue interest that reschedulings have added to the principal. */
  capitalised = 0n;
  /** Total of paid fees that were refunded. */
  refunded = 0n;
  readonly fees = new Fees();
  readonly schedule: InstalmentSchedule;
  readonly interest: InterestAccrual;
  readonly lateness: Lateness;
  /**
   * The day up to which the loan has been computed ("today"). Interest is accrued for all earlier
   * days.
   */
  day: Day;
  /**
   * The calculation rules for the next event of `day`. They differ between releases, and each day
   * keeps those under which it was booked.
   */
  abstract readonly rules: DayRules;

  constructor(agreement: Agreement, day: Day, principal: bigint, exactCarried: bigint) {
    this.interest = new InterestAccrual(agreement, exactCarried);
    this.schedule = new InstalmentSchedule(agreement, this.interest, day, principal);
    this.lateness = new Lateness(this.interest.exact);
    this.day = day;
    this.owed.principal = principal;
  }

  /** Interest accrued up to today that has neither fallen due nor been paid. */
  get accruedNotDue(): bigint {
    return this.interest.accrued + this.interest.deferred - this.schedule.prepaid.interest;
  }

  /** The amount that repays the loan in full today. */
  get payOff(): bigint {
    return this.owed.fees + this.owed.interest + this.owed.principal + this.accruedNotDue;
  }

  /** Unpaid interest and principal of the instalments that have fallen due, including today's. */
  get due(): bigint {
    const { notDue, prepaid } = this.schedule;
    return this.owed.interest + this.owed.principal - notDue + prepaid.principal;
  }

  /**
   * The amount that may be collected: fees and due instalments, or the whole debt from the last due
   * day on.
   */
  get payable(): bigint {
    const { next, agreement } = this.schedule;
    return next < agreement.count ? this.due + this.owed.fees : this.payOff;
  }

  /** Due day of the oldest unpaid instalment, or null if all due instalments are paid. */
  get unpaidSince(): Day | null {
    const { oldestUnpaid, next, rows } = this.schedule;
    return oldestUnpaid < next ? rows.at(oldestUnpaid).due : null;
  }

  get nextDue(): Day {
    return this.interest.timetable.dueOf(this.schedule.next);
  }

  /** Owed penalty and ordinary interest in suspense (non-accrual): not income until it is paid. */
  get suspended(): Earnings {
    const { fees, interest } = this.lateness.suspended;
    // Cap it, because rounding could make the suspended interest exceed the interest that is owed.
    return { fees, interest: min(interest, this.owed.interest + this.accruedNotDue) };
  }

  /** Adds a fee to the debts today. `due` is the due day that a late fee or penalty belongs to. */
  chargeFee(amount: bigint, kind: Parameters<Fees['charge']>[0] = 'fee', due?: Day): void {
    this.owed.fees += amount;
    this.fees.charge(kind, this.day, amount, due);
  }
}
