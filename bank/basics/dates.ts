import { BankError } from './error.ts';

/** A date is counted in days since 1970-01-01. It has no time of day, and no time zone. */
export type Day = number;

export const DAY_MS = 86_400_000;

/** The calendar repeats itself after 400 years, which have so many days. */
const CYCLE_DAYS = 146_097;
/** Years are counted from 1 March here, so that a leap day is their last. That of the year 0 is this day. */
const MARCH_OF_YEAR_0: Day = -719_468;

/** Schedules need thousands of dates, and a `Date` for each would take most of their time. */
export function partsOf(day: Day): { year: number; month: number; date: number } {
  const guess = Math.floor(((day - MARCH_OF_YEAR_0 + 2) * 400) / CYCLE_DAYS);
  const year = firstOfMonth(guess, 3) > day ? guess - 1 : guess;
  const month = 3 + Math.floor((5 * (day - firstOfMonth(year, 3)) + 2) / 153);
  const date = day - firstOfMonth(year, month) + 1;
  return month > 12 ? { year: year + 1, month: month - 12, date } : { year, month, date };
}

/** January is 1. A month outside 1 to 12 lies in an earlier or later year. */
export function firstOfMonth(year: number, month: number): Day {
  const months = 12 * year + month - 3;
  const years = Math.floor(months / 12);
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  // From March on, every five months have 153 days.
  const inYear = Math.floor((153 * (months - 12 * years) + 2) / 5);
  return MARCH_OF_YEAR_0 + 365 * years + leapDays + inYear;
}

export function formatDay(day: Day): string {
  return new Date(day * DAY_MS).toISOString().slice(0, 10);
}

/**
 * Reads 2026-01-31 or 20260131. Throws `bad_input`, with the name of the field, unless the text is a
 * date after 1970-01-01.
 */
export function parseDay(field: string, text: string): Day {
  const extended = text.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const isWellFormed = /^\d{4}-\d\d-\d\d$/.test(extended);
  const day = isWellFormed ? Date.parse(extended) / DAY_MS : Number.NaN;
  if (day > 0 && formatDay(day) === extended) return day;
  const problem =
    isWellFormed && extended > '1970-01-01'
      ? 'is not a date: the calendar has no such day; write year, month and day, as in 2026-01-31'
      : 'is not a date after 1970-01-01; write it as 2026-01-31';
  throw new BankError('bad_input', `${field}: ${JSON.stringify(text)} ${problem}`);
}

/** Node takes most abbreviations for zones that few would expect: BST for Dhaka, CST for Chicago. */
export function isAmbiguousZone(timeZone: string): boolean {
  return /^(?!UTC|GMT|WET|CET|EET)[a-z]{3}$/i.test(timeZone);
}

/** Making a format takes far longer than using one. */
const FORMATS = new Map<string, Intl.DateTimeFormat>();

/** The calendar shows this date in the time zone. Throws RangeError if there is no such zone. */
export function dateIn(timeZone: string, nowMs: number): Day {
  const options = { timeZone, year: 'numeric', month: 'numeric', day: 'numeric' } as const;
  const format = FORMATS.get(timeZone) ?? new Intl.DateTimeFormat('en-US', options);
  FORMATS.set(timeZone, format);
  const parts = format.formatToParts(nowMs);
  const part = (name: string) => Number(parts.find(({ type }) => type === name)!.value);
  return Date.UTC(part('year'), part('month') - 1, part('day')) / DAY_MS;
}

export function isTimeZone(timeZone: string): boolean {
  if (FORMATS.has(timeZone)) return true;
  try {
    dateIn(timeZone, 0);
    return true;
  } catch {
    return false;
  }
}

/** The range includes both ends, and is empty if it ends before it begins. */
export function daysFrom(first: Day, last: Day): Day[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i);
}
