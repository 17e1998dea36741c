import { type Day, formatDay } from '../basics/dates.ts';
import { formatRate } from '../interest/rate.ts';
import { RATE_MAX } from '../interest/terms.ts';
import { INSTALMENTS_MAX, isWithin, LAST_DAY, refuse, WAIT_DAYS_MAX } from './agreement.ts';

/** Changes keep the place in this list. */
export const ARREARS_RULES = ['capitalise', 'spread'] as const;
export const HOLIDAY_MAX = 120;

/** An instalment loan has these terms from a day on. What is left out stays as it is. */
export interface Change {
  readonly day: Day;
  /** A fixed yearly rate, in millionths. */
  readonly rate?: number;
  /** The loan follows its product's rate, with this margin. */
  readonly margin?: number;
  /** So many instalments are left, without those that have fallen due. */
  readonly count?: number;
  /** The next instalment is due on this day, and later ones are counted from it. */
  readonly nextDue?: Day;
  /** So many due days are skipped, and all coming instalments move by as many periods. */
  readonly holiday?: number;
  /** The periods of the holiday cost no interest. */
  readonly withoutInterest?: boolean;
  /** The days up to and including this one cost no interest. The instalment keeps its size. */
  readonly pauseUntil?: Day;
  /** What is overdue is paid with the coming instalments. `capitalise` makes its interest principal. */
  readonly arrears?: (typeof ARREARS_RULES)[number];
  /** What is paid ahead lowers all coming instalments, and the loan keeps its whole term. */
  readonly lowersInstalment?: boolean;
}

/** True if the coming instalments are planned anew. */
export function isRescheduling(change: Change): boolean {
  return (
    (change.count ?? change.nextDue ?? change.holiday ?? change.arrears) !== undefined ||
    change.lowersInstalment === true
  );
}

/** Throws `bad_input` with the first field that is wrong. */
export function assertChange(change: Change): void {
  const { day, rate, margin, count, nextDue, holiday, pauseUntil, arrears } = change;
  if (!isRescheduling(change) && (rate ?? margin ?? pauseUntil) === undefined)
    refuse('terms', 'none is given; name a rate, a count, a holiday or another change');
  if (!isWithin(day, 1, LAST_DAY - WAIT_DAYS_MAX)) refuse('from', 'is too far ahead');
  if (rate !== undefined && margin !== undefined)
    refuse('margin', 'a fixed rate has none; leave one of the two out');
  if (!isWithin(rate ?? 0, 0, RATE_MAX)) refuse('rate', 'must be 0% to 1000%');
  if (!isWithin(margin ?? 0, -RATE_MAX, RATE_MAX)) refuse('margin', 'must be -1000% to 1000%');
  if (!isWithin(count ?? 1, 1, INSTALMENTS_MAX))
    refuse('count', `must be 1 to ${INSTALMENTS_MAX} instalments`);
  if (!isWithin(holiday ?? 1, 1, HOLIDAY_MAX))
    refuse('holiday', `must be 1 to ${HOLIDAY_MAX} instalments`);
  if (holiday !== undefined && nextDue !== undefined)
    refuse('next-due', 'a holiday gives that day already; leave one of the two out');
  if (change.withoutInterest && holiday === undefined)
    refuse('without-interest', 'is for a holiday; give one, or pause the interest until a day');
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
