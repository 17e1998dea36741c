import { type Day, daysFrom, partsOf } from '../basics/dates.ts';
import { type DayCount, partsBetween, YEAR_PARTS } from './day-count.ts';
import { indexOn, periodAt, type Timing } from './periods.ts';
import { type Rounding, type Terms, termsOn } from './terms.ts';

/** Exact interest is counted in parts, of which a minor unit has this many. Nothing is ever rounded off. */
export const UNIT_PARTS = BigInt(YEAR_PARTS) * 1_000_000n;

export const DUE_DATE_MAX = 31;

/** A loan's interest rests on these, and on the terms of its product. */
export interface Pricing {
  readonly product: number;
  /** The loan pays this many millionths a year on top of its product's rate. It may be below 0. */
  readonly margin: number;
  /** Interest is charged on this day of each month, 1 to 31, or on the last day of a shorter one. */
  readonly dueDate: number;
  /** An instalment loan has these in place of a due date. If its rate is fixed, the margin is all of it. */
  readonly instalments?: Timing & { readonly dayCount: DayCount; readonly isFixed: boolean };
  /** From these days on, the daily totals have used another rate, or with null the contract's again. */
  readonly overrides?: readonly { readonly from: Day; readonly rate: number | null }[];
}

/** The principal has changed by this amount. A correction counts from an earlier day than its own. */
export interface Movement {
  readonly day: Day;
  readonly countsFrom: Day;
  readonly amount: bigint;
  /** A correction has charged so many minor units at once, which the charge of its day leaves out. */
  readonly charged?: bigint;
  /** The amount is a change of an overdraft limit. */
  readonly isOfLimit?: true;
}

/** A loan's principal was `opening` before all of these movements. */
export interface Principal {
  readonly opening: bigint;
  readonly movements: readonly Movement[];
}

/** Gives a loan's yearly rate under these terms. That of an instalment loan is never below 0. */
export function rateOf({ rate }: Terms, { margin, instalments }: Pricing): number {
  if (instalments === undefined) return rate + margin;
  return instalments.isFixed ? margin : Math.max(0, rate + margin);
}

/** A credit line's periods go from one of its due days to the next. */
export function timingOf({ dueDate, instalments }: Pricing): Timing {
  return instalments ?? { start: dueDate - 1, count: 0, every: 1, step: 'months' };
}

/** One minor unit of principal costs this many parts over these days, both included. */
export function costOfDays(
  terms: readonly Terms[],
  pricing: Pricing,
  first: Day,
  last: Day,
): bigint {
  const { product, overrides } = pricing;
  const timing = timingOf(pricing);
  let parts = 0n;
  for (let day = first; day <= last; ) {
    const found = termsOn(terms, product, day);
    const next = terms.find((one) => one.product === product && one.from > day);
    const period = periodAt(timing, indexOn(timing, day));
    const overridden = overrides?.find(({ from }) => from > day)?.from ?? period.end;
    const to = Math.min(last + 1, period.end, next?.from ?? period.end, overridden);
    if (found !== undefined) {
      const { dayCount } = pricing.instalments ?? found;
      const rate = overrides?.findLast(({ from }) => from <= day)?.rate ?? rateOf(found, pricing);
      parts += BigInt(rate) * BigInt(partsBetween(dayCount, period, day, to));
    }
    day = to;
  }
  return parts;
}

/**
 * Gives the interest of these days in parts: for each the principal at its end, times rate and day
 * count. The day of a correction also has the difference for all days from which it counts.
 */
export function interestOf(
  terms: readonly Terms[],
  pricing: Pricing,
  { opening, movements }: Principal,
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

/** The corrections of these days have charged so many parts at once. */
export function chargedAtOnce({ movements }: Principal, first: Day, last: Day): bigint {
  return movements
    .filter(({ day }) => day >= first && day <= last)
    .reduce((sum, { charged = 0n }) => sum + charged * UNIT_PARTS, 0n);
}

/** A charge of these days has so many parts, beside the remainder of the one before. */
export function chargeableOf(
  terms: readonly Terms[],
  pricing: Pricing,
  principal: Principal,
  first: Day,
  last: Day,
): bigint {
  return interestOf(terms, pricing, principal, first, last) - chargedAtOnce(principal, first, last);
}

/** A day's corrections have changed the interest of the days before by so many parts that they have not charged. */
export function correctedOn(
  terms: readonly Terms[],
  pricing: Pricing,
  principal: Principal,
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

/** `amount` is in minor units; the other two are the parts that go along, and those that don't. */
export function rounded(
  parts: bigint,
  rounding: Rounding,
): { amount: bigint; carried: bigint; dropped: bigint } {
  const amount = divide(parts, UNIT_PARTS, rounding);
  const rest = parts - amount * UNIT_PARTS;
  return rounding === 'carry'
    ? { amount, carried: rest, dropped: 0n }
    : { amount, carried: 0n, dropped: rest };
}

/** Loans with these due dates are due on the day. The last day of a month stands for those it lacks. */
export function dueDatesOn(day: Day): number[] {
  const { date } = partsOf(day);
  return date >= 28 && partsOf(day + 1).date === 1 ? daysFrom(date, DUE_DATE_MAX) : [date];
}

/** No charge goes past a due day, so that late work is rounded as work in time would be. */
export function endOfCharge({ dueDate }: Pricing, first: Day, last: Day): Day {
  let day = first;
  while (day < last && !dueDatesOn(day + 1).includes(dueDate)) day += 1;
  return day;
}

/** `below` must be above 0. `carry` rounds down. */
export function divide(above: bigint, below: bigint, rounding: Rounding): bigint {
  const towardsZero = above / below;
  const floor = towardsZero * below > above ? towardsZero - 1n : towardsZero;
  if (rounding === 'carry') return floor;
  const twice = 2n * (above - floor * below);
  const halfGoesUp = rounding === 'nearest' || floor % 2n !== 0n;
  return twice > below || (twice === below && halfGoesUp) ? floor + 1n : floor;
}
