import { DAY_MS, type Day, dateIn, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Institution } from './institution.ts';

// A business day ends at midnight in the institution's zone, however late it is closed. The one
// exception lets tests and demos run a year in minutes: see `isRehearsed`.

type Calendar = Pick<Institution, 'firstDay' | 'timeZone' | 'openedOn'>;

/** A real institution's first day may lie this many days before the date of its opening. */
export const BACKDATED_DAYS_MAX = 7;

/**
 * Borrowers repay around the clock, so they may do so for this long after a midnight that is not closed
 * yet. That day's interest then comes with the next charge.
 */
export const GRACE_MS = 3_600_000;

const MINUTE_MS = 60_000;
export const MS_NS = 1_000_000n;

/**
 * True if the day was over before the institution was opened, and its first day long before. Nothing
 * can have been booked by such a day's midnight, so it lasts until it is closed.
 */
export function isRehearsed({ firstDay, openedOn }: Calendar, day: Day): boolean {
  return day < openedOn && firstDay < openedOn - BACKDATED_DAYS_MAX;
}

/** Gives the first millisecond after a date, which is not 00:00 where clocks skip that hour. */
export function endOfDate(timeZone: string, day: Day): number {
  // No zone is a whole day away from UTC.
  let [before, after] = [(day * DAY_MS) / MINUTE_MS, ((day + 2) * DAY_MS) / MINUTE_MS];
  while (after - before > 1) {
    const middle = Math.floor((before + after) / 2);
    if (dateIn(timeZone, middle * MINUTE_MS) > day) after = middle;
    else before = middle;
  }
  return after * MINUTE_MS;
}

/** Gives the last nanosecond that can count for a day, or null if only a close ends the day. */
export function lastMomentOf(calendar: Calendar, day: Day): bigint | null {
  if (isRehearsed(calendar, day)) return null;
  return BigInt(endOfDate(calendar.timeZone, day)) * MS_NS - 1n;
}

/** Counts the dates from the open day on that have ended by the clock. */
export function overdueDays(calendar: Calendar, open: Day, nowMs: number): number {
  return isRehearsed(calendar, open) ? 0 : Math.max(0, dateIn(calendar.timeZone, nowMs) - open);
}

/** Gives the business day of what is booked at this time, while `open` is the open day. */
export function businessDayAt(calendar: Calendar, open: Day, nowMs: number): Day {
  return open + overdueDays(calendar, open, nowMs);
}

/** Gives the business day of what is booked now, by the cluster's clock. */
export function businessDay(institution: Institution, open: Day): Day {
  return businessDayAt(institution, open, institution.clock.nowMs());
}

/**
 * Gives the business day of what a unit booked at this time, also if that day is not closed yet. A
 * caller that has just read the open day passes it.
 */
export async function dayOfBooking(
  institution: Institution,
  unit: number,
  timestamp: bigint,
  today?: Day,
): Promise<Day> {
  const open = today ?? (await institution.present()).today;
  const day = await institution.controlRecords.dayOf(unit, timestamp, institution.firstDay, open);
  return day < open ? day : businessDayAt(institution, open, Number(timestamp / MS_NS));
}

/** Gives `day_stale` if the open day ended more than `graceMs` ago. */
export function staleDay(
  institution: Institution,
  open: Day,
  what: string,
  graceMs: number,
): BankError | null {
  if (overdueDays(institution, open, institution.clock.nowMs() - graceMs) === 0) return null;
  return new BankError(
    'day_stale',
    `${formatDay(open)} has ended in ${institution.timeZone} and is not closed, so ${what} would leave out its interest; run 'evenkeel day close', and ask again`,
  );
}
