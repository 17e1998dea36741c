import type { Day } from '../basics/dates.ts';
import { divide } from '../interest/accrual.ts';
import { type Period, partsBetween, YEAR_PARTS } from '../interest/day-count.ts';
import { dueDay } from '../interest/periods.ts';
import type { Rounding } from '../interest/terms.ts';
import type { Agreement } from './agreement.ts';

/** Counts a loan's interest in parts that are so small that no day has a fraction of one. */
export class ExactInterest {
  /** A minor unit has this many parts. */
  readonly unit: bigint;
  readonly #agreement: Agreement;
  /** For MONTH/12 this is a multiple of the number of days of each period. */
  readonly #days: bigint = 1n;

  constructor(agreement: Agreement) {
    this.#agreement = agreement;
    const isMonthly = agreement.dayCount === 'MONTH/12';
    const first = dueDay(agreement, 1) - dueDay(agreement, 0);
    // Periods differ by up to three days, and those of more than a year by leap days too.
    const apart = agreement.every > 12 ? 5 : 3;
    for (let days = first - apart; isMonthly && days <= first + apart; days += 1)
      this.#days *= BigInt(days);
    this.unit = (isMonthly ? 12n * this.#days : BigInt(YEAR_PARTS)) * 1_000_000n;
  }

  /** One minor unit of principal costs this many parts from one day of the period to another. */
  cost(rate: number, period: Period, from: Day, to: Day): bigint {
    const { dayCount } = this.#agreement;
    if (dayCount !== 'MONTH/12')
      return BigInt(rate) * BigInt(partsBetween(dayCount, period, from, to));
    const share = this.#days / BigInt(period.end - period.start);
    return BigInt(rate) * BigInt(period.months * (to - from)) * share;
  }

  /** Gives minor units. `carry` rounds down. */
  round(parts: bigint, rounding: Rounding = this.#agreement.rounding): bigint {
    return divide(parts, this.unit, rounding);
  }

  /** Gives the parts that a period with this interest leaves to the next. */
  carried(parts: bigint): bigint {
    return this.#agreement.rounding === 'carry' ? parts % this.unit : 0n;
  }
}
