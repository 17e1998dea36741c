import { type Day, formatDay } from '../basics/dates.ts';
import { refuse } from '../basics/error.ts';
import { formatRate } from '../interest/rate.ts';
import { RATE_MAX } from '../interest/terms.ts';
import { INSTALMENTS_MAX, isWithin, LAST_DAY, WAIT_DAYS_MAX } from './agreement.ts';

/**
 * How a rescheduling can treat arrears: `spread` moves them into the future instalments, and
 * `capitalise` also turns their interest into principal. The index is stored, so never reorder
 * them.
 */
export const ARREARS_RULES = ['capitalise', 'spread'] as const;
export const HOLIDAY_MAX = 120;

/**
 * New terms of an instalment loan from `day` on, such as a rate or a payment holiday. Omitted terms
 * are unchanged.
 */
export interface Change {
  readonly day: Day;
  /** A new fixed yearly interest rate, in millionths. */
  readonly rate?: number;
  /** Makes the loan follow its product's rate plus this margin, in millionths a year. */
  readonly margin?: number;
  /** New number of remaining instalments, not counting those that have fallen due. */
  readonly count?: number;
  /** New due day of the next instalment. Later due days are counted from it. */
  readonly nextDue?: Day;
  /**
   * Payment holiday: the number of due days to skip. All future instalments move by as many
   * periods.
   */
  readonly holiday?: number;
  /** True if the periods of the payment holiday accrue no interest. */
  readonly withoutInterest?: boolean;
  /**
   * Last day, inclusive, of a pause in which no interest accrues. The instalments keep their size.
   */
  readonly pauseUntil?: Day;
  /**
   * Moves overdue amounts into the future instalments. `capitalise` also turns their interest into
   * principal.
   */
  readonly arrears?: (typeof ARREARS_RULES)[number];
  /**
   * True to spread prepayments over all future instalments, so that they shrink and the loan keeps
   * its full term.
   */
  readonly lowersInstalment?: boolean;
}

/**
 * Whether new terms replan the future instalments, instead of only changing the rate or pausing
 * interest.
 */
export function isRescheduling(change: Change): boolean {
  return (
    (change.count ?? change.nextDue ?? change.holiday ?? change.arrears) !== undefined ||
    change.lowersInstalment === true
  );
}

/** Validates new terms of an instalment loan. Throws `bad_input` naming the first invalid field. */
export function assertChange(change: Change): void {
  const { day, rate, margin, count, nextDue, holiday, pauseUntil, arrears } = change;
  if (!isRescheduling(change) && (rate ?? margin ?? pauseUntil) === undefined)
    refuse('terms', 'none is given; name a rate, a count, a holiday or another change');
  if (!isWithin(day, 1, LAST_DAY - WAIT_DAYS_MAX)) refuse('from', 'is too far ahead');
  if (rate !== undefined && margin !== undefined)
    refuse('margin', 'not possible with a fixed rate; leave one out');
  if (!isWithin(rate ?? 0, 0, RATE_MAX)) refuse('rate', 'must be 0% to 1000%');
  if (!isWithin(margin ?? 0, -RATE_MAX, RATE_MAX)) refuse('margin', 'must be -1000% to 1000%');
  if (!isWithin(count ?? 1, 1, INSTALMENTS_MAX))
    refuse('count', `must be 1 to ${INSTALMENTS_MAX} instalments`);
  if (!isWithin(holiday ?? 1, 1, HOLIDAY_MAX))
    refuse('holiday', `must be 1 to ${HOLIDAY_MAX} instalments`);
  if (holiday !== undefined && nextDue !== undefined)
    refuse('next-due', 'a holiday already determines the next due day; give only one of the two');
  if (change.withoutInterest && holiday === undefined)
    refuse('without-interest', 'needs a holiday; give one, or pause the interest until a day');
  if (nextDue !== undefined && !isWithin(nextDue - day, 1, WAIT_DAYS_MAX))
    refuse('next-due', `must be after ${formatDay(day)}, and within 50 years`);
  if (pauseUntil !== undefined && !isWithin(pauseUntil - day, 0, WAIT_DAYS_MAX))
    refuse('pause-until', `must be ${formatDay(day)} or a later day, within 50 years`);
  if (arrears !== undefined && !ARREARS_RULES.includes(arrears))
    refuse('arrears', `must be ${ARREARS_RULES.join(' or ')}`);
}

export function describeChange(change: Change): string {
  const { rate, margin, count, nextDue, holiday, pauseUntil, arrears } = change;
  const instalments = (n: number) => (n === 1 ? '1 instalment' : `${n} instalments`);
  const parts = [
    rate !== undefined && `a fixed rate of ${formatRate(rate)}`,
    margin !== undefined && `the product's rate with a margin of ${formatRate(margin)}`,
    holiday !== undefined &&
      `a holiday of ${instalments(holiday)} ${change.withoutInterest ? 'without' : 'with'} interest`,
    pauseUntil !== undefined && `no interest until ${formatDay(pauseUntil)}`,
    arrears === 'capitalise' && 'arrears added to the principal',
    arrears === 'spread' && 'arrears spread over the coming instalments',
    count !== undefined && `${instalments(count)} left`,
    nextDue !== undefined && `the next instalment on ${formatDay(nextDue)}`,
    change.lowersInstalment && 'a lower instalment for what is paid ahead',
  ];
  return parts.filter(Boolean).join(', ');
}
