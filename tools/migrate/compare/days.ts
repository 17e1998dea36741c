import { DAY_MS, type Day } from '../../../bank/basics/dates.ts';

const MS_PER_MINUTE = 60_000;
const NS_PER_MS = 1_000_000n;
/** The whole years that the ledger's timestamps, from 1970 into 2262, can represent. */
const [YEAR_MIN, YEAR_MAX] = [1971, 2261];

/** Returns the day for a date, or null if it doesn't exist or is outside the years `yearMin` to 2261. */
export function dayOf(year: number, month: number, date: number, yearMin = YEAR_MIN): Day | null {
  if (year < yearMin || year > YEAR_MAX) return null;
  const time = new Date(Date.UTC(year, month - 1, date));
  const isSame = time.getUTCMonth() === month - 1 && time.getUTCDate() === date;
  return isSame ? time.getTime() / DAY_MS : null;
}

/** Parses a date written as a number such as 20260131. Returns null if it is not a valid date. */
export function dayOfNumber(digits: number): Day | null {
  return dayOf(Math.floor(digits / 10_000), Math.floor(digits / 100) % 100, digits % 100);
}

/**
 * Maps between the old core banking system's business days and ledger timestamps, given its time
 * zone and the local time at which a day ends.
 */
export class DayEnds {
  readonly #zone: Intl.DateTimeFormat;
  readonly #endMs: number;
  /**
   * Cache of each day's last nanosecond. The range of valid years bounds it to about 100,000
   * entries.
   */
  readonly #ends = new Map<Day, bigint>();

  /**
   * A day ends `endMinutes` after the midnight that begins its date, so 1,440 is the next midnight.
   * Throws a RangeError for an unknown time zone.
   */
  constructor(timeZone: string, endMinutes: number) {
    this.#zone = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    this.#endMs = endMinutes * MS_PER_MINUTE;
  }

  /** Returns the timestamp of the day's last nanosecond. */
  endOf(day: Day): bigint {
    let end = this.#ends.get(day);
    if (end === undefined) {
      end = BigInt(this.#whenClocksShow(day * DAY_MS + this.#endMs)) * NS_PER_MS - 1n;
      this.#ends.set(day, end);
    }
    return end;
  }

  dayAt(timestamp: bigint): Day {
    let day = Math.floor(Number(timestamp / NS_PER_MS) / DAY_MS);
    while (this.endOf(day) < timestamp) day += 1;
    while (this.endOf(day - 1) >= timestamp) day -= 1;
    return day;
  }

  /**
   * Converts a local wall-clock time to UTC ms. A time that occurs twice when daylight saving ends
   * means the first. A skipped time uses the offset from before the change.
   */
  #whenClocksShow(wallMs: number): number {
    const before = wallMs - this.#offsetMs(wallMs - DAY_MS);
    const after = wallMs - this.#offsetMs(wallMs + DAY_MS);
    return [before, after].find((ms) => ms + this.#offsetMs(ms) === wallMs) ?? before;
  }

  #offsetMs(atMs: number): number {
    const [, sign, hours = 0, minutes = 0] =
      /GMT([-+−])(\d\d):(\d\d)/.exec(this.#zone.format(atMs)) ?? [];
    return (sign === '+' ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * MS_PER_MINUTE;
  }
}
