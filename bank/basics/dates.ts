import { BankError } from './error.ts';

/** A date is counted in days since 1970-01-01. It has no time of day, and no time zone. */
export type Day = number;

export const DAY_MS = 86_400_000;

export function partsOf(day: Day): { year: number; month: number; date: number } {
  const time = new Date(day * DAY_MS);
  return { year: time.getUTCFullYear(), month: time.getUTCMonth() + 1, date: time.getUTCDate() };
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
  const day = /^\d{4}-\d\d-\d\d$/.test(extended) ? Date.parse(extended) / DAY_MS : Number.NaN;
  if (day > 0 && formatDay(day) === extended) return day;
  throw new BankError(
    'bad_input',
    `${field}: ${JSON.stringify(text)} is not a date after 1970-01-01; write it as 2026-01-31`,
  );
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

/** The range includes both ends, and is empty if it ends before it begins. */
export function daysFrom(first: Day, last: Day): Day[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i);
}
