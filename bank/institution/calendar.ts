import { DAY_MS, type Day, dateIn, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Institution } from './institution.ts';

// A business day ends at midnight in the institution's time zone, however late it is closed. The
// one exception, `isSimulatedDay`, lets tests and demos run a year in minutes.

type Calendar = Pick<Institution, 'firstDay' | 'timeZone' | 'openedOn'>;

/**
 * Maximum number of days by which a real bank's first business day may precede the date on which it
 * was created here. With more it counts as a demo, whose past days are simulated.
 */
export const BACKDATED_DAYS_MAX = 7;

/**
 * How long after midnight repayments are still accepted if the ended business day is not closed
 * yet, because borrowers repay around the clock. That day's interest is then included in the next
 * interest charge.
 */
export const GRACE_MS = 3_600_000;

const MINUTE_MS = 60_000;
export const MS_NS = 1_000_000n;

/**
 * Whether `day` is a simulated past day of a demo or test bank: one whose first business day is
 * over a week before the date on which it was created. A day before that date lasts until it is
 * closed, instead of ending at midnight.
 */
export function isSimulatedDay({ firstDay, openedOn }: Calendar, day: Day): boolean {
  return day < openedOn && firstDay < openedOn - BACKDATED_DAYS_MAX;
}

/**
 * Returns the first millisecond after `day` in a time zone, as Unix time. That is not 00:00 where
 * clocks skip that hour.
 */
export function endOfDate(timeZone: string, day: Day): number {
  // Binary search over minutes. No time zone is a whole day away from UTC.
  let [before, after] = [(day * DAY_MS) / MINUTE_MS, ((day + 2) * DAY_MS) / MINUTE_MS];
  while (after - before > 1) {
    const middle = Math.floor((before + after) / 2);
    if (dateIn(timeZone, middle * MINUTE_MS) > day) after = middle;
    else before = middle;
  }
  return after * MINUTE_MS;
}

/**
 * Returns the last timestamp, in nanoseconds, that belongs to a business day. Null for a demo's
 * simulated past day, which ends only when it is closed.
 */
export function lastMomentOf(calendar: Calendar, day: Day): bigint | null {
  if (isSimulatedDay(calendar, day)) return null;
  return BigInt(endOfDate(calendar.timeZone, day)) * MS_NS - 1n;
}

/**
 * Returns how many days, from the `open` business day on, have ended by `nowMs` without being
 * closed.
 */
export function overdueDays(calendar: Calendar, open: Day, nowMs: number): number {
  return isSimulatedDay(calendar, open) ? 0 : Math.max(0, dateIn(calendar.timeZone, nowMs) - open);
}

/**
 * Returns the business day of a booking made at `nowMs`, given that `open` is the oldest day not
 * yet closed.
 */
export function businessDayAt(calendar: Calendar, open: Day, nowMs: number): Day {
  return open + overdueDays(calendar, open, nowMs);
}

/**
 * Returns the business day of a booking made now by the cluster's clock, given that `open` is the
 * oldest day not yet closed.
 */
export function businessDay(institution: Institution, open: Day): Day {
  return businessDayAt(institution, open, institution.clock.nowMs());
}

/**
 * Returns the business day of a transfer that `unit` booked at `timestamp`, even if that day is not
 * closed. Passing the open day as `today` saves a read.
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

/**
 * Returns the error `day_stale` if the `open` business day ended more than `graceMs` ago, otherwise
 * null. `what` names the refused operation.
 */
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
