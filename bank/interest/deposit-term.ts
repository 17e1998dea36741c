// A renewal books nothing of its own. The days of each term follow from the first one, and its rate from
// the product's terms, so the daily totals and all runners agree however late the work is done.
import { type Day, partsOf } from '../basics/dates.ts';
import { dueDay, indexOn, type Timing } from './periods.ts';

/** A deposit renews with its interest, or without. Its account keeps the places in this list. */
export const RENEWALS = ['all', 'principal'] as const;
export type Renewal = (typeof RENEWALS)[number];

/** What a deposit was opened with. */
export interface DepositContract {
  readonly product: number;
  /** This is the first day that earns interest here. */
  readonly firstDay: Day;
  /** Only an imported deposit has this: the day on which it, or its term, began in the other system. */
  readonly start?: Day;
  /** The first term ends on this day. Unless the deposit renews, it is paid out and earns nothing then. Savings have null. */
  readonly maturity: Day | null;
  /** The first term has this yearly rate, in millionths, in place of the product's rates. */
  readonly fixedRate: number | null;
  readonly renew?: Renewal;
}

/** A deposit that renews has one term after the other. Any other has one, which for savings has no end. */
export interface Term {
  readonly start: Day;
  readonly maturity: Day | null;
  readonly isRenewed: boolean;
  /** Terms of whole months end on this day of the month, or on the last of a shorter one. */
  readonly dayOfMonth?: number;
}

/** Gives the term that has a day. A maturity is the first day of the next one. */
export function termOn(contract: DepositContract, day: Day): Term {
  const { firstDay, start = firstDay, maturity, renew } = contract;
  if (maturity === null || renew === undefined) return { start, maturity, isRenewed: false };
  const timing = renewalsOf(start, maturity);
  const index = Math.max(0, indexOn(timing, day));
  return {
    start: dueDay(timing, index),
    maturity: dueDay(timing, index + 1),
    isRenewed: index > 0,
    ...(timing.dayOfMonth !== undefined && { dayOfMonth: timing.dayOfMonth }),
  };
}

/** A term of whole months renews for as many months, and any other for as many days. */
function renewalsOf(start: Day, maturity: Day): Timing {
  const [from, to] = [partsOf(start), partsOf(maturity)];
  const every = (to.year - from.year) * 12 + to.month - from.month;
  const dayOfMonth = Math.max(from.date, to.date);
  const monthly: Timing = { start, count: 0, every, step: 'months', dayOfMonth };
  if (dueDay(monthly, 0) === start && dueDay(monthly, 1) === maturity) return monthly;
  return { start, count: 0, every: maturity - start, step: 'days' };
}
