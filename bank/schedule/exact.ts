import type { Day } from '../basics/dates.ts';
import { type InterestPeriod, partsBetween, YEAR_PARTS } from '../interest/day-count.ts';
import { dueDay } from '../interest/periods.ts';
import type { Rounding } from '../interest/terms.ts';
import { divide } from '../interest/terms.ts';
import type { Agreement } from './agreement.ts';

/**
 * Fixed-point arithmetic for an instalment loan's interest. It counts in fractions of a minor unit
 * that are small enough for each day's interest to be a whole number of them.
 */
export class ExactInterest {
  /** Scale of the fixed-point amounts: the number of fractions in 1 minor unit. */
  readonly unit: bigint;
  readonly #agreement: Agreement;
  /**
   * A factor of the fixed-point scale. Under the day count MONTH/12 it is a common multiple of all
   * possible period lengths in days, so that a period's interest divides evenly among its days.
   * Otherwise 1.
   */
  readonly #days: bigint = 1n;

  constructor(agreement: Agreement) {
    this.#agreement = agreement;
    const isMonthly = agreement.dayCount === 'MONTH/12';
    const first = dueDay(agreement, 1) - dueDay(agreement, 0);
    // Periods differ in length by up to 3 days, and those over a year also by leap days.
    const apart = agreement.every > 12 ? 5 : 3;
    for (let days = first - apart; isMonthly && days <= first + apart; days += 1)
      this.#days *= BigInt(days);
    this.unit = (isMonthly ? 12n * this.#days : BigInt(YEAR_PARTS)) * 1_000_000n;
  }

  /**
   * Returns the interest on 1 minor unit for the days [from, to) of `period`, in fractions of a
   * minor unit.
   */
  cost(rate: number, period: InterestPeriod, from: Day, to: Day): bigint {
    const { dayCount } = this.#agreement;
    if (dayCount !== 'MONTH/12')
      return BigInt(rate) * BigInt(partsBetween(dayCount, period, from, to));
    const share = this.#days / BigInt(period.end - period.start);
    return BigInt(rate) * BigInt(period.months * (to - from)) * share;
  }

  /** Rounds fractions of a minor unit to whole minor units. The rounding `carry` rounds down. */
  round(exact: bigint, rounding: Rounding = this.#agreement.rounding): bigint {
    return divide(exact, this.unit, rounding);
  }

  /**
   * Returns the remainder below 1 minor unit of a period's fixed-point interest, which is added to
   * the next period. 0 unless the loan's rounding mode is `carry`.
   */
  carried(exact: bigint): bigint {
    return this.#agreement.rounding === 'carry' ? exact % this.unit : 0n;
  }
}
