import { type Day, firstOfMonth, partsOf } from '../basics/dates.ts';
import type { InterestPeriod } from './day-count.ts';

export const STEPS = ['months', 'days'] as const;

/**
 * Defines the due days of a loan's `count` instalments. Periods continue at the same interval after
 * the last one.
 */
export interface DueTiming {
  readonly start: Day;
  readonly count: number;
  /** Interval between instalments, in the months or days of `step`. */
  readonly every: number;
  readonly step: (typeof STEPS)[number];
  /**
   * Due day of the first instalment, if not one period after `start`. Periods are counted from it
   * in both directions, so the first instalment may have the interest of several periods, or of
   * part of one.
   */
  readonly firstDue?: Day;
  /**
   * Day of the month on which instalments are due, if the month of `firstDue` is too short for it:
   * 31 for a loan that is first due on 30 April and then at each month's end.
   */
  readonly dayOfMonth?: number;
}

/**
 * Returns due day `number`, where 1 is the first and 0 is one period before it. A month that is too
 * short uses its last day.
 */
export function dueDay(
  { start, every, step, firstDue, dayOfMonth }: DueTiming,
  number: number,
): Day {
  const steps = (firstDue === undefined ? number : number - 1) * every;
  if (step === 'days') return (firstDue ?? start) + steps;
  const { year, month, date } = partsOf(firstDue ?? start);
  const months = month + steps;
  const first = firstOfMonth(year, months);
  return Math.min(first + (dayOfMonth ?? date), firstOfMonth(year, months + 1)) - 1;
}

/** Returns the interest period with this index. Period 0 ends on the first due day. */
export function periodAt(timing: DueTiming, index: number): InterestPeriod {
  return {
    start: dueDay(timing, index),
    end: dueDay(timing, index + 1),
    months: timing.step === 'months' ? timing.every : 0,
    isLast: index + 1 === timing.count,
  };
}

/**
 * Returns the index of the period that contains `day`, which is also the number of due days up to
 * and on it.
 */
export function indexOn(timing: DueTiming, day: Day): number {
  const [origin, before] = timing.firstDue === undefined ? [timing.start, 0] : [timing.firstDue, 1];
  if (timing.step === 'days') return before + Math.floor((day - origin) / timing.every);
  const [from, to] = [partsOf(origin), partsOf(day)];
  const months = (to.year - from.year) * 12 + to.month - from.month;
  const index = before + Math.floor(months / timing.every);
  return dueDay(timing, index) > day ? index - 1 : index;
}

export function isDueOn(timing: DueTiming, day: Day): boolean {
  const index = indexOn(timing, day);
  return index > 0 && dueDay(timing, index) === day;
}

/**
 * Returns a timing with the same due days, renumbered so that due day `number` becomes the first.
 */
export function timingFrom(timing: DueTiming, number: number): DueTiming {
  const dayOfMonth = timing.dayOfMonth ?? partsOf(timing.firstDue ?? timing.start).date;
  return { ...timing, firstDue: dueDay(timing, number), dayOfMonth };
}
