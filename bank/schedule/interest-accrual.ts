import { max } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import { type DueTiming, dueDay, indexOn, periodAt } from '../interest/periods.ts';
import type { Agreement } from './agreement.ts';
import { ExactInterest } from './exact.ts';

/** Interest accrual of an instalment loan: the interest that no instalment has made due yet. */
export class InterestAccrual {
  readonly exact: ExactInterest;
  readonly timetable: Timetable;
  /** Yearly interest rate in force, in millionths. */
  rate = 0;
  /**
   * Unrounded interest of the current period so far, including what was carried into it, in
   * fixed-point fractions of a minor unit.
   */
  exactAccrued: bigint;
  /** Unrounded interest with which the current period began, in fractions of a minor unit. */
  exactCarried: bigint;
  /**
   * Interest accrued so far in the current period on 1 minor unit of principal, in fixed-point
   * fractions of a minor unit. Used to resize instalments in mid-period.
   */
  periodRate = 0n;
  /**
   * Interest of ended periods that is left to a later instalment, in minor units. Negative if
   * interest of the current period was waived, or prepaid before a rescheduling.
   */
  deferred = 0n;
  /**
   * Interest that a rescheduling has added to the next instalment, or (if negative) a waiver has
   * taken off it, in minor units. It is part of `deferred`. It changes the instalment's total only
   * where interest is paid on top of a fixed principal, not in an annuity.
   */
  adjustment = 0n;

  constructor(agreement: Agreement, exactCarried: bigint) {
    this.exact = new ExactInterest(agreement);
    this.timetable = new Timetable(agreement, this.exact);
    this.exactAccrued = exactCarried;
    this.exactCarried = exactCarried;
  }

  /** Interest of the current period so far, rounded to minor units. */
  get accrued(): bigint {
    return this.exact.round(this.exactAccrued);
  }

  /**
   * Accrues interest on `principal` for the days [from, to). Returns it in fractions of a minor
   * unit.
   */
  accrue(principal: bigint, from: Day, to: Day): bigint {
    const cost = this.timetable.costOf(this.rate, from, to);
    this.periodRate += cost;
    this.exactAccrued += cost * principal;
    return cost * principal;
  }

  /**
   * Ends the interest period on its due day, and adds its rounded interest to the interest that
   * awaits an instalment (`deferred`). Returns that period's interest, adjusted by reschedulings
   * and waivers.
   */
  endPeriod(): bigint {
    const { accrued, adjustment } = this;
    this.deferred += accrued;
    this.exactAccrued = this.exact.carried(this.exactAccrued);
    this.restartPeriod(0n);
    return accrued + adjustment;
  }

  /**
   * Begins an interest period today, carrying over the unrounded interest accrued so far. `adjustment`
   * is the earlier interest, in minor units, that its instalment must pay too.
   */
  restartPeriod(adjustment: bigint): void {
    this.exactCarried = this.exactAccrued;
    this.periodRate = 0n;
    this.adjustment = adjustment;
  }

  /** Waives `amount` minor units of the interest that is not yet due. */
  waive(amount: bigint): void {
    this.deferred -= amount;
    // The next instalment's interest can't go below 0. The rest of the waiver reduces later
    // instalments.
    this.adjustment = max(this.adjustment - amount, -this.accrued);
  }
}

/** An instalment loan's due days and interest-free pauses. A change of its terms can alter both. */
class Timetable {
  /**
   * Defines the due days of the instalments since the last rescheduling. `base` is the index of the
   * first of them.
   */
  timing: DueTiming;
  base = 0;
  readonly #exact: ExactInterest;
  /** Ranges of days [from, end) on which no interest accrues. */
  readonly #pauses: [Day, Day][] = [];

  constructor(timing: DueTiming, exact: ExactInterest) {
    this.timing = timing;
    this.#exact = exact;
  }

  dueOf(index: number): Day {
    return dueDay(this.timing, index - this.base + 1);
  }

  pause(from: Day, end: Day): void {
    this.#pauses.push([from, end]);
  }

  isPaused(day: Day): boolean {
    return this.#pauses.some(([from, end]) => from <= day && day < end);
  }

  /**
   * Returns the interest on 1 minor unit for the days [from, to), less pauses, in fractions of a
   * minor unit. `rate` is in millionths a year, and `index` is the period in which `from` lies.
   */
  costOf(rate: number, from: Day, to: Day, index: number = indexOn(this.timing, from)): bigint {
    let cost = 0n;
    for (let day = from, period = periodAt(this.timing, index); day < to;) {
      if (day === period.end) period = periodAt(this.timing, ++index);
      const edges = this.#pauses.flat().filter((one) => one > day);
      const next = Math.min(to, period.end, ...edges);
      if (!this.isPaused(day)) cost += this.#exact.cost(rate, period, day, next);
      day = next;
    }
    return cost;
  }
}
