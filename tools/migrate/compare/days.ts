/** A date, counted in days since 1970-01-01. */
export type Day = number;

const MS_PER_DAY = 86_400_000;
const MS_PER_MINUTE = 60_000;
const NS_PER_MS = 1_000_000n;
/** The ledger's timestamps reach from 1970 into 2262. */
const [YEAR_MIN, YEAR_MAX] = [1971, 2261];

/** Gives null if the calendar has no such date, or the ledger no time for it. */
export function dayOf(year: number, month: number, date: number): Day | null {
  if (year < YEAR_MIN || year > YEAR_MAX) return null;
  const time = new Date(Date.UTC(year, month - 1, date));
  const isSame = time.getUTCMonth() === month - 1 && time.getUTCDate() === date;
  return isSame ? time.getTime() / MS_PER_DAY : null;
}

/** Reads a number such as 20260131. Gives null for one that is no date. */
export function dayOfNumber(digits: number): Day | null {
  return dayOf(Math.floor(digits / 10_000), Math.floor(digits / 100) % 100, digits % 100);
}

export function dayText(day: Day): string {
  return new Date(day * MS_PER_DAY).toISOString().slice(0, 10);
}

/** Tells when the old core's days end, by the clock on its wall. */
export class DayEnds {
  readonly #zone: Intl.DateTimeFormat;
  readonly #endMs: number;
  /** The calendar bounds this, at about 100,000 days. */
  readonly #known = new Map<Day, bigint>();

  /**
   * A day ends `endMinutes` after the midnight that begins its date: 1,440 is the next midnight.
   * Throws a RangeError for a time zone that is not known.
   */
  constructor(timeZone: string, endMinutes: number) {
    this.#zone = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    this.#endMs = endMinutes * MS_PER_MINUTE;
  }

  /** Gives the last nanosecond of the day. */
  endOf(day: Day): bigint {
    let end = this.#known.get(day);
    if (end === undefined) {
      end = BigInt(this.#whenClocksShow(day * MS_PER_DAY + this.#endMs)) * NS_PER_MS - 1n;
      this.#known.set(day, end);
    }
    return end;
  }

  dayAt(timestamp: bigint): Day {
    let day = Math.floor(Number(timestamp / NS_PER_MS) / MS_PER_DAY);
    while (this.endOf(day) < timestamp) day += 1;
    while (this.endOf(day - 1) >= timestamp) day -= 1;
    return day;
  }

  /**
   * A time that clocks show twice in autumn means the first. One that they skip in spring is taken
   * as if they had not been changed yet.
   */
  #whenClocksShow(wallMs: number): number {
    const before = wallMs - this.#offsetMs(wallMs - MS_PER_DAY);
    const after = wallMs - this.#offsetMs(wallMs + MS_PER_DAY);
    return [before, after].find((ms) => ms + this.#offsetMs(ms) === wallMs) ?? before;
  }

  #offsetMs(atMs: number): number {
    const [, sign, hours = 0, minutes = 0] =
      /GMT([-+−])(\d\d):(\d\d)/.exec(this.#zone.format(atMs)) ?? [];
    return (sign === '+' ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * MS_PER_MINUTE;
  }
}
