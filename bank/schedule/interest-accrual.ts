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
  /** Interest of the current period so far, with `exactCarried`, in fractions of a minor unit. */
  exactAccrued: bigint;
  /** Unrounded interest with which the current period began, in fractions of a minor unit. */
  exactCarried: bigint;
  /**
   * Interest of the current period so far on 1 minor unit of principal, in fractions of a minor
   * unit.
   */
  unitCost = 0n;
  /**
   * Interest of ended periods that is left to a later instalment, in minor units. Negative if
   * interest of the current period was waived or settled.
   */
  deferred = 0n;
  /**
   * The part of `deferred` that new terms or a waiver moved into the next instalment, in minor
   * units. It changes that instalment's size only where interest is paid on top of a fixed
   * principal.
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
   * Ends the period on its due day, and adds its interest to `deferred`. Returns that interest plus
   * `moved`.
   */
  endPeriod(): bigint {
    const { accrued, moved } = this;
    this.deferred += accrued;
    this.exactAccrued = this.exact.carried(this.exactAccrued);
    this.restartPeriod(0n);
    return accrued + moved;
  }

  /** Begins a period today that carries over all interest accrued so far. Sets `moved`. */
  restartPeriod(moved: bigint): void {
    this.exactCarried = this.exactAccrued;
    this.unitCost = 0n;
    this.moved = moved;
  }

  /** Waives `amount` minor units of the interest that is not yet due. */
  waive(amount: bigint): void {
    this.deferred -= amount;
    // What exceeds the current period's interest is waived of the interest for later instalments.
    this.moved = max(this.moved - amount, -this.accrued);
  }
}
