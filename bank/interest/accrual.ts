import { type Day, daysFrom, partsOf } from '../basics/dates.ts';
import { type DayCount, partsBetween, YEAR_PARTS } from './day-count.ts';
import { type DueTiming, indexOn, periodAt } from './periods.ts';
import { divide, type Rounding, type Terms, termsOn } from './terms.ts';

/**
 * Fixed-point scale for unrounded interest: the number of fractions in 1 minor unit. Any day's
 * interest is a whole number of them, so nothing is rounded.
 */
export const EXACT_UNIT = BigInt(YEAR_PARTS) * 1_000_000n;

export const DUE_DATE_MAX = 31;

/** The terms of a loan that, together with its product's terms, determine its interest. */
export interface Pricing {
  readonly product: number;
  /** Added to the product's rate, in millionths a year. May be negative. */
  readonly margin: number;
  /**
   * Day of the month, 1 to 31, on which a credit line's interest is charged; a shorter month uses
   * its last day. 0 for an instalment loan.
   */
  readonly dueDate: number;
  /** True if a rate below 0 counts as 0, as for an overdraft, which never earns the customer interest. */
  readonly hasZeroFloor?: boolean;
  /**
   * An instalment loan's due days and day count; undefined for a credit line. If `isFixed`,
   * `margin` is the whole rate.
   */
  readonly instalments?: DueTiming & { readonly dayCount: DayCount; readonly isFixed: boolean };
  /**
   * Yearly rates, in millionths, at which the loan's interest is accrued instead of the contract's,
   * each from its day on, such as 0 on non-accrual. Null returns to the contract's rate.
   */
  readonly overrides?: readonly { readonly from: Day; readonly rate: number | null }[];
}

/**
 * A change of a principal by `amount`, booked on `day`. Its value date `countsFrom` is earlier if
 * it is backdated.
 */
export interface Movement {
  readonly day: Day;
  readonly countsFrom: Day;
  readonly amount: bigint;
  /**
   * Interest that was charged immediately with a backdated booking, in minor units. The next
   * regular interest charge deducts it, so that it is not charged twice.
   */
  readonly charged?: bigint;
  /**
   * Unrounded interest, in fractions of a minor unit, that a corrected value date adds to the period
   * that begins after the day `countsFrom`.
   */
  readonly carry?: bigint;
  /** True if the amount is a change of an overdraft limit, not a payment. */
  readonly isOfLimit?: true;
}

/** The history of a principal balance: its `opening` amount, followed by `movements`. */
export interface PrincipalHistory {
  readonly opening: bigint;
  readonly movements: readonly Movement[];
}

/**
 * Returns a loan's yearly rate in millionths under the given product terms. An instalment loan's
 * rate is never negative.
 */
export function rateOf({ rate }: Terms, { margin, instalments, hasZeroFloor }: Pricing): number {
  if (instalments === undefined && !hasZeroFloor) return rate + margin;
  return instalments?.isFixed ? margin : Math.max(0, rate + margin);
}

/**
 * Returns a loan's interest periods: its instalments' periods, or for a credit line the months
 * between its due dates.
 */
export function timingOf({ dueDate, instalments }: Pricing): DueTiming {
  return instalments ?? { start: dueDate - 1, count: 0, every: 1, step: 'months' };
}

/**
 * Returns the interest on 1 minor unit of principal for the days `first` to `last` inclusive, in
 * fractions of a minor unit.
 */
export function costOfDays(
  terms: readonly Terms[],
  pricing: Pricing,
  first: Day,
  last: Day,
): bigint {
  const { product, overrides } = pricing;
  const timing = timingOf(pricing);
  let exact = 0n;
  for (let day = first; day <= last;) {
    const found = termsOn(terms, product, day);
    const next = terms.find((one) => one.product === product && one.from > day);
    const period = periodAt(timing, indexOn(timing, day));
    const overridden = overrides?.find(({ from }) => from > day)?.from ?? period.end;
    const to = Math.min(last + 1, period.end, next?.from ?? period.end, overridden);
    if (found !== undefined) {
      const { dayCount } = pricing.instalments ?? found;
      const rate = overrides?.findLast(({ from }) => from <= day)?.rate ?? rateOf(found, pricing);
      exact += BigInt(rate) * BigInt(partsBetween(dayCount, period, day, to));
    }
    day = to;
  }
  return exact;
}

/**
 * Returns the interest for the days `first` to `last` inclusive, in fractions of a minor unit. Each
 * day accrues on its closing principal. A backdated movement adds, on its booking day, the interest
 * since its value date.
 */
export function interestOf(
  terms: readonly Terms[],
  pricing: Pricing,
  { opening, movements }: PrincipalHistory,
  first: Day,
  last: Day,
): bigint {
  const before = movements
    .filter(({ day }) => day < first)
    .reduce((sum, { amount }) => sum + amount, opening);
  return movements
    .filter(({ day }) => day >= first && day <= last)
    .reduce(
      (sum, { countsFrom, amount }) => sum + amount * costOfDays(terms, pricing, countsFrom, last),
      before * costOfDays(terms, pricing, first, last),
    );
}

/**
 * Returns the interest that was charged immediately with backdated bookings made from day `first`
 * to `last`, in fixed-point fractions of a minor unit. Regular interest charges deduct it.
 */
export function chargedAtOnce({ movements }: PrincipalHistory, first: Day, last: Day): bigint {
  return movements
    .filter(({ day }) => day >= first && day <= last)
    .reduce((sum, { charged = 0n }) => sum + charged * EXACT_UNIT, 0n);
}

/**
 * Returns the interest to charge for the days `first` to `last`, in fixed-point fractions of a
 * minor unit, less what was already charged with backdated bookings. The previous charge's rounding
 * remainder is not included.
 */
export function chargeableOf(
  terms: readonly Terms[],
  pricing: Pricing,
  principal: PrincipalHistory,
  first: Day,
  last: Day,
): bigint {
  return interestOf(terms, pricing, principal, first, last) - chargedAtOnce(principal, first, last);
}

/**
 * Returns by how much the backdated bookings made on `day` change the interest of earlier days,
 * less what was charged with them, in fixed-point fractions of a minor unit.
 */
export function correctedOn(
  terms: readonly Terms[],
  pricing: Pricing,
  principal: PrincipalHistory,
  day: Day,
): bigint {
  return principal.movements
    .filter((movement) => movement.day === day)
    .reduce(
      (sum, { amount, countsFrom }) =>
        sum + amount * costOfDays(terms, pricing, countsFrom, day - 1),
      -chargedAtOnce(principal, day, day),
    );
}

/**
 * Rounds exact interest to `amount` minor units. The remainder, in fractions of a minor unit, is
 * `carried` to the next charge under the rounding `carry`, and otherwise `dropped`.
 */
export function rounded(
  exact: bigint,
  rounding: Rounding,
): { amount: bigint; carried: bigint; dropped: bigint } {
  const amount = divide(exact, EXACT_UNIT, rounding);
  const rest = exact - amount * EXACT_UNIT;
  return rounding === 'carry'
    ? { amount, carried: rest, dropped: 0n }
    : { amount, carried: 0n, dropped: rest };
}

/**
 * Returns the days of the month whose monthly payments are due on `day`: its own date, and on a
 * month's last day also the later dates up to 31.
 */
export function dueDatesOn(day: Day): number[] {
  const { date } = partsOf(day);
  return date >= 28 && partsOf(day + 1).date === 1 ? daysFrom(date, DUE_DATE_MAX) : [date];
}

/**
 * Returns the last day that a credit line's interest charge from `first` covers: the day before its
 * next monthly due day, or `last` if that is earlier. Splitting there makes a late run round
 * exactly as a punctual one.
 */
export function endOfCharge({ dueDate }: Pricing, first: Day, last: Day): Day {
  let day = first;
  while (day < last && !dueDatesOn(day + 1).includes(dueDate)) day += 1;
  return day;
}
