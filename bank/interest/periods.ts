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
}

/** Due days are counted from the start, and a month that is too short has its last day. */
export function dueDay({ start, every, step }: Timing, number: number): Day {
  if (step === 'days') return start + number * every;
  const { year, month, date } = partsOf(start);
  const months = month + number * every;
  return Math.min(firstOfMonth(year, months) + date, firstOfMonth(year, months + 1)) - 1;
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
  if (timing.step === 'days') return Math.floor((day - timing.start) / timing.every);
  const [from, to] = [partsOf(timing.start), partsOf(day)];
  const index = Math.floor(((to.year - from.year) * 12 + to.month - from.month) / timing.every);
  return dueDay(timing, index) > day ? index - 1 : index;
}

export function isDueOn(timing: Timing, day: Day): boolean {
  return day > timing.start && dueDay(timing, indexOn(timing, day)) === day;
}
