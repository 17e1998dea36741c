import { max } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { Agreement } from './agreement.ts';
import { ExactInterest } from './exact.ts';
import { Timetable } from './timetable.ts';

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
  unitCost = 0n;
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
  moved = 0n;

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
    this.unitCost += cost;
    this.exactAccrued += cost * principal;
    return cost * principal;
  }

  /**
   * Ends the interest period on its due day, and adds its rounded interest to the interest that
   * awaits an instalment (`deferred`). Returns that period's interest, adjusted by reschedulings
   * and waivers.
   */
  endPeriod(): bigint {
    const { accrued, moved } = this;
    this.deferred += accrued;
    this.exactAccrued = this.exact.carried(this.exactAccrued);
    this.restartPeriod(0n);
    return accrued + moved;
  }

  /**
   * Begins an interest period today, carrying over the unrounded interest accrued so far. `moved`
   * is the earlier interest, in minor units, that its instalment must pay too.
   */
  restartPeriod(moved: bigint): void {
    this.exactCarried = this.exactAccrued;
    this.unitCost = 0n;
    this.moved = moved;
  }

  /** Waives `amount` minor units of the interest that is not yet due. */
  waive(amount: bigint): void {
    this.deferred -= amount;
    // The next instalment's interest can't go below 0. The rest of the waiver reduces later
    // instalments.
    this.moved = max(this.moved - amount, -this.accrued);
  }
}
