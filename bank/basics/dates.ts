import { BankError } from './error.ts';

/** A calendar date, as days since 1970-01-01. It has no time of day or time zone. */
export type Day = number;

export const DAY_MS = 86_400_000;

/** Days in the 400-year cycle of the Gregorian calendar. */
const CYCLE_DAYS = 146_097;
/**
 * The day number of 1 March of year 0. The date arithmetic starts years in March, so that a leap
 * day comes last.
 */
const MARCH_OF_YEAR_0: Day = -719_468;

/**
 * Returns the year, month (1 to 12) and day of the month. Uses arithmetic, because allocating a
 * `Date` would dominate the time to compute a loan schedule.
 */
export function partsOf(day: Day): { year: number; month: number; date: number } {
  const guess = Math.floor(((day - MARCH_OF_YEAR_0 + 2) * 400) / CYCLE_DAYS);
  const year = firstOfMonth(guess, 3) > day ? guess - 1 : guess;
  const month = 3 + Math.floor((5 * (day - firstOfMonth(year, 3)) + 2) / 153);
  const date = day - firstOfMonth(year, month) + 1;
  return month > 12 ? { year: year + 1, month: month - 12, date } : { year, month, date };
}

/**
 * Returns the first day of a month, where January is 1. A month outside 1 to 12 rolls over into an
 * earlier or later year.
 */
export function firstOfMonth(year: number, month: number): Day {
  const months = 12 * year + month - 3;
  const years = Math.floor(months / 12);
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  // From March on, every 5 months have 153 days.
  const inYear = Math.floor((153 * (months - 12 * years) + 2) / 5);
  return MARCH_OF_YEAR_0 + 365 * years + leapDays + inYear;
}

export function formatDay(day: Day): string {
  return new Date(day * DAY_MS).toISOString().slice(0, 10);
}

/**
 * Parses 2026-01-31 or 20260131. Throws `bad_input`, naming `field`, unless the text is a date
 * after 1970-01-01, or, with `mayBeEarlier`, before it.
 */
export function parseDay(field: string, text: string, mayBeEarlier = false): Day {
  const extended = text.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const isWellFormed = /^\d{4}-\d\d-\d\d$/.test(extended);
  const day = isWellFormed ? Date.parse(extended) / DAY_MS : Number.NaN;
  if ((day > 0 || (day < 0 && mayBeEarlier)) && formatDay(day) === extended) return day;
  const problem =
    isWellFormed && extended > '1970-01-01'
      ? 'is not a date: the calendar has no such day; write year, month and day, as in 2026-01-31'
      : 'is not a date after 1970-01-01; write it as 2026-01-31';
  throw new BankError('bad_input', `${field}: ${JSON.stringify(text)} ${problem}`);
}

/**
 * Whether the time zone is a 3-letter abbreviation that Node may resolve unexpectedly, such as BST
 * (Dhaka) or CST (Chicago).
 */
export function isAmbiguousZone(timeZone: string): boolean {
  return /^(?!UTC|GMT|WET|CET|EET)[a-z]{3}$/i.test(timeZone);
}

/** Cache of date formatters by time zone. Creating one takes far longer than using it. */
const FORMATS = new Map<string, Intl.DateTimeFormat>();

/**
 * Returns the calendar date in the time zone at Unix time `nowMs`. Throws RangeError for an unknown
 * zone.
 */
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

/** Returns the days from `first` to `last` inclusive, or none if `last` is earlier. */
export function daysFrom(first: Day, last: Day): Day[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i);
}
