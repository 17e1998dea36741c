import { min, sum } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import { DEBTS, type Debts } from '../interest/terms.ts';
import type { Agreement, DatedRate } from './agreement.ts';
import { allocatePayment, payDue, reclaimLateCharges, reclaimPrepayments } from './allocation.ts';
import { AmortizationState } from './amortization-state.ts';
import { type Change, isRescheduling } from './change.ts';
import type { FeeRelief, FeeShare } from './fees.ts';
import {
  accruePenalty,
  capSuspended,
  chargeLateFees,
  nonAccrualFrom,
  rowsOwingLateFee,
} from './late-charges.ts';
import { changeRate, reschedule, resize } from './rescheduling.ts';
import { type Instalment, isUnpaid, totalOf } from './rows.ts';
import { type DayRules, type RuleDates, rulesOn, type V3Bookings } from './rule-versions.ts';
import type { ImportedState, LoanCheckpoint, StartOptions } from './start-options.ts';

/**
 * Computes an instalment loan, without I/O. The caller alternates `advanceTo` with the loan's
 * events (payments, fees, new terms) in the order of their days, and reads what is owed and due.
 */
export class Amortization extends AmortizationState {
  /** Rates that have not begun yet, ascending by day. */
  readonly #futureRates: DatedRate[];
  /**
   * Changes of the loan's terms that were agreed in advance and have not begun yet, ascending by
   * day.
   */
  readonly #futureTerms: Change[];
  readonly #ruleDates: RuleDates;
  /**
   * Whether any event applied so far today was booked under version 3 of the loan rules. On the day
   * of the bank's switch to that version, this decides which rules apply.
   */
  #v3Today: V3Bookings = {};

  /** Starts a loan whose `principal` bears interest from `day` on. `rates` must ascend by day. */
  constructor(
    agreement: Agreement,
    rates: readonly DatedRate[],
    day: Day,
    principal: bigint,
    { checkpoint, futureTerms = [], imported, ...ruleDates }: StartOptions = {},
  ) {
    super(agreement, day, principal, checkpoint?.carried ?? imported?.accrualOffset ?? 0n);
    const { rulesV2From = 0, rulesV3From = 0, rulesV4From = 0 } = ruleDates;
    // Imports came with version 2 of the loan rules, so version 1 never applies to an imported
    // loan.
    this.#ruleDates = { rulesV2From: imported ? 0 : rulesV2From, rulesV3From, rulesV4From };
    // When resuming from a saved state, treat a rate that begins on that day as a future one,
    // because the saved instalment size does not reflect it yet.
    const last = checkpoint === undefined ? day : day - 1;
    const first = rates.findLast(({ from }) => from <= last)!;
    this.interest.rate = first.rate;
    this.lateness.terms = first.late;
    this.#futureRates = rates.filter(({ from }) => from > last);
    this.#futureTerms = [...futureTerms];
    if (imported !== undefined) this.#takeOver(imported);
    else if (checkpoint === undefined) resize(this);
    else this.schedule.sizes = Array<bigint>(agreement.count).fill(checkpoint.size);
  }

  get rules(): DayRules {
    return rulesOn(this.#ruleDates, this.day, this.#v3Today);
  }

  /** Whether an instalment fell due today and is not fully paid. */
  get isTodaysUnpaid(): boolean {
    return this.schedule.dueRows.some((row) => row.due === this.day && isUnpaid(row));
  }

  /** Due day and planned size of the loan's last instalment. */
  get last(): { readonly due: Day; readonly size: bigint } {
    const { timetable } = this.interest;
    const index = Math.max(this.schedule.agreement.count - 1, timetable.base);
    return { due: timetable.dueOf(index), size: this.schedule.sizeOf(index) };
  }

  /**
   * Whether today's interest counts as income. False while it is paused or the loan is on
   * non-accrual.
   */
  get accrues(): boolean {
    const rate = this.#futureRates.findLast(({ from }) => from <= this.day);
    const terms = rate === undefined ? this.lateness.terms : rate.late;
    return !this.interest.timetable.isPaused(this.day) && this.day < nonAccrualFrom(this, terms);
  }

  /**
   * Total of the late fees that overdue instalments have incurred by today, and that are not
   * charged yet.
   */
  get lateFeesDue(): bigint {
    return BigInt(rowsOwingLateFee(this).length) * (this.lateness.terms?.fee ?? 0n);
  }

  /**
   * A snapshot from which a later computation can resume without replaying earlier events. Null
   * unless the loan is exactly on schedule on a due day, and no paid late charge can still be
   * reallocated.
   */
  get checkpoint(): LoanCheckpoint | null {
    return this.fees.reclaimable === 0n ? this.#stateOnPlan : null;
  }

  /**
   * A snapshot of the loan if it is exactly on schedule, else null: today is a due day, nothing is
   * unpaid or prepaid, and the future instalments are equal.
   */
  get #stateOnPlan(): LoanCheckpoint | null {
    const { next, rows, sizes, agreement } = this.schedule;
    const { timetable, deferred, exactAccrued } = this.interest;
    const isClear = this.due + this.owed.fees + deferred === 0n;
    const isOnDueDay = next > timetable.base && this.day === timetable.dueOf(next - 1);
    const future = sizes.slice(Math.max(next, agreement.interestOnly), -1);
    const isOnPlan = isClear && isOnDueDay && rows.length <= next && future[0] === future.at(-1);
    return isOnPlan ? { size: future[0] ?? 0n, carried: exactAccrued } : null;
  }

  /** Accrues interest for all days before `day`, and lets instalments fall due up to and on it. */
  advanceTo(day: Day): void {
    while (this.day < day) {
      this.#beginRates();
      if (this.unpaidSince !== null && this.rules.prepaymentsReclaimed) reclaimPrepayments(this);
      if (this.rules.lateChargesReclaimed && this.unpaidSince !== null) reclaimLateCharges(this);
      const due = this.nextDue;
      const to = Math.min(day, due, this.#nextChangeDay());
      accruePenalty(this, this.interest.accrue(this.owed.principal, this.day, to), to);
      this.day = to;
      this.#v3Today = {};
      if (to === due) {
        this.owed.interest += this.schedule.fallDue(to, this.rules);
        payDue(this, 0n);
      }
      while ((this.#futureTerms[0]?.day ?? Number.POSITIVE_INFINITY) <= to)
        this.change(this.#futureTerms.shift()!);
    }
  }

  /**
   * Advances to `day`, with the late fees that end-of-day processing charges if nothing is paid.
   */
  advanceUnpaidTo(day: Day): void {
    // Stop only where the terms change. In between, a late fee is the same on whichever day it is
    // charged.
    const ends = [
      ...this.#futureRates.map(({ from }) => from),
      ...this.#futureTerms.map((one) => one.day - 1),
    ];
    for (const end of [...ends, day].sort((a, b) => a - b)) {
      if (end <= this.day || end > day) continue;
      this.advanceTo(end);
      chargeLateFees(this);
    }
  }

  /**
   * Applies version 3 of the loan rules to the rest of today's events. The bank switches to it in
   * the middle of a day, so that day's earlier events keep the old rules.
   */
  markV3(): void {
    this.#v3Today.hasEvent = true;
  }

  /**
   * Applies a change of terms today: an interest pause, a rescheduling or both. A new rate must
   * already be among the constructor's `rates`. A change that was booked under version 3 of the
   * loan rules (`isV3`) follows that version even if it is backdated to before the switch.
   */
  change(change: Change, isV3 = false): void {
    this.#v3Today.hasTerms ||= isV3;
    const { pauseUntil } = change;
    if (pauseUntil !== undefined) this.interest.timetable.pause(this.day, pauseUntil + 1);
    if (isRescheduling(change) && this.payOff !== this.owed.fees)
      reschedule(this, change, isV3 || this.rules.newTermsKeepPrepayments);
  }

  /** Applies a repayment today, and returns how much went to each debt. Any excess is not taken. */
  pay(amount: bigint): Debts {
    const paid = allocatePayment(this, amount);
    // Release 0.4.0 may have stored a snapshot of the loan after this payment. A replay from that
    // snapshot can't reallocate earlier paid late charges, so a full replay must not either.
    if (!this.rules.lateChargesPaidLast && this.fees.reclaimable > 0n && this.#stateOnPlan)
      this.fees.finalise();
    return paid;
  }

  /**
   * Waives or refunds an amount (share) of each of the given fees. Skips a fee that no longer
   * exists, such as a late fee that a backdated payment has removed.
   */
  waiveOrRefund(relief: FeeRelief, shares: readonly FeeShare[]): void {
    let money = 0n;
    for (const share of shares) {
      const { given, freed } = this.fees.waiveOrRefund(relief, share);
      if (relief === 'refunded') this.refunded += given;
      else {
        this.waived.fees += given;
        this.owed.fees -= given - freed;
        money += freed;
      }
    }
    this.paid.fees -= money;
    if (money > 0n) this.pay(money);
    capSuspended(this);
  }

  /**
   * Waives up to `amount` of interest: first due interest, oldest first, then interest accrued up
   * to today.
   */
  waiveInterest(amount: bigint): void {
    const waived = min(amount, this.owed.interest + this.accruedNotDue);
    const due = min(waived, this.owed.interest);
    this.waived.interest += waived;
    this.owed.interest -= due;
    for (let i = this.schedule.oldestUnpaid, left = due; left > 0n; i += 1) {
      const row = this.schedule.rows.at(i);
      const part = min(left, row.interest - row.paid.interest);
      row.interest -= part;
      left -= part;
    }
    this.interest.waive(waived - due);
    payDue(this, 0n);
    capSuspended(this);
  }

  /** Clears all debts as a pay-off would, but counts them as `writtenOff` instead of `paid`. */
  writeOff(): void {
    Object.assign(this.writtenOffSuspense, this.suspended);
    Object.assign(this.writtenOff, this.pay(this.payOff));
    for (const debt of DEBTS) this.paid[debt] -= this.writtenOff[debt];
  }

  /**
   * Projects the loan to its end and returns all instalments, assuming that what is due is paid
   * today and the rest on its due days. Interest after the last due day adds instalments. It
   * changes this object, so read other amounts first.
   */
  finish(): Instalment[] {
    const { schedule } = this;
    const paidOn = (i: number) => totalOf(schedule.rows.at(i).paid);
    const paid = Array.from({ length: schedule.next }, (_, i) => paidOn(i));
    payDue(this, this.due);
    const hasInterest = () => this.interest.accrued + this.interest.deferred > 0n;
    while (schedule.next < schedule.agreement.count || hasInterest()) {
      this.advanceTo(Math.min(this.nextDue, this.#futureTerms[0]?.day ?? Number.POSITIVE_INFINITY));
      while (paid.length < schedule.next) paid.push(paidOn(paid.length));
      payDue(this, this.due);
    }
    const all = paid.map((amount, i) => {
      const { due, principal, interest } = schedule.rows.at(i);
      return { due, principal, interest, paid: amount };
    });
    return all.filter(({ interest }, i) => i < schedule.agreement.count || interest > 0n);
  }

  /** Puts the newest rate that begins by today into force, with its terms for late charges. */
  #beginRates(): void {
    let { rate } = this.interest;
    while ((this.#futureRates[0]?.from ?? Number.POSITIVE_INFINITY) <= this.day)
      ({ rate, late: this.lateness.terms } = this.#futureRates.shift()!);
    changeRate(this, rate);
  }

  /** Returns the next day from which interest or penalties accrue differently, or Infinity. */
  #nextChangeDay(): Day {
    const days = [
      this.#futureRates[0]?.from ?? 0,
      this.#futureTerms[0]?.day ?? 0,
      this.lateness.firstDay,
      this.rules.expiresOn,
      nonAccrualFrom(this, this.lateness.terms),
    ];
    return Math.min(...days.filter((day) => day > this.day));
  }

  /** Sets up an imported loan's arrears, fees and instalment size. */
  #takeOver({ day, arrears, fees, size }: ImportedState): void {
    this.lateness.firstDay = day;
    this.schedule.addArrears(arrears);
    this.owed.interest += sum(arrears.map(({ interest }) => interest));
    this.chargeFee(fees);
    payDue(this, 0n);
    resize(this, size);
  }
}
