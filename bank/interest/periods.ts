import { type Day, firstOfMonth, partsOf } from '../basics/dates.ts';
import type { Period } from './day-count.ts';

export const STEPS = ['months', 'days'] as const;

/** Says when a loan's instalments fall due. Periods go on in the same way after the last one. */
export interface Timing {
  readonly start: Day;
  readonly count: number;
  /** Instalments lie so many months or days apart. */
  readonly every: number;
  readonly step: (typeof STEPS)[number];
  /**
   * The first instalment is due on this day, and periods are counted from it in both directions. So the
   * first instalment may have the interest of several periods, or of a part of one.
   */
  readonly firstDue?: Day;
  /** Instalments are due on this day of the month, although the month of `firstDue` ends before it. */
  readonly dayOfMonth?: number;
}

/** Due days are counted from the start, and a month that is too short has its last day. */
export function dueDay({ start, every, step, firstDue, dayOfMonth }: Timing, number: number): Day {
  const steps = (firstDue === undefined ? number : number - 1) * every;
  if (step === 'days') return (firstDue ?? start) + steps;
  const { year, month, date } = partsOf(firstDue ?? start);
  const months = month + steps;
  const first = firstOfMonth(year, months);
  return Math.min(first + (dayOfMonth ?? date), firstOfMonth(year, months + 1)) - 1;
}

/** Periods are indexed from 0. */
export function periodAt(timing: Timing, index: number): Period {
  return {
    start: dueDay(timing, index),
    end: dueDay(timing, index + 1),
    months: timing.step === 'months' ? timing.every : 0,
    isLast: index + 1 === timing.count,
  };
}

/** Gives the index of the period that a day lies in, which is also how many due days have come. */
export function indexOn(timing: Timing, day: Day): number {
  const [origin, before] = timing.firstDue === undefined ? [timing.start, 0] : [timing.firstDue, 1];
  if (timing.step === 'days') return before + Math.floor((day - origin) / timing.every);
  const [from, to] = [partsOf(origin), partsOf(day)];
  const months = (to.year - from.year) * 12 + to.month - from.month;
  const index = before + Math.floor(months / timing.every);
  return dueDay(timing, index) > day ? index - 1 : index;
}

export function isDueOn(timing: Timing, day: Day): boolean {
  const index = indexOn(timing, day);
  return index > 0 && dueDay(timing, index) === day;
}

/** Gives the same due days, from that of this number on. */
export function timingFrom(timing: Timing, number: number): Timing {
  const dayOfMonth = timing.dayOfMonth ?? partsOf(timing.firstDue ?? timing.start).date;
  return { ...timing, firstDue: dueDay(timing, number), dayOfMonth };
}
