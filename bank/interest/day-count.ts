import { DAY_MS, type Day, partsOf } from '../basics/dates.ts';

/** The diary keeps the place in this list, so new ones go to its end. */
export const DAY_COUNTS = ['ACT/360', 'ACT/365', 'ACT/ACT', '30E/360'] as const;
export type DayCount = (typeof DAY_COUNTS)[number];

/** A year has this many parts. It is divisible by 360, 365 and 366, so each day has a whole number. */
export const YEAR_PARTS = 1_603_080;

/** Gives the parts of a year from this day to the next. ACT/365 is Fixed, ACT/ACT that of ISDA. */
export function partsOfDay(dayCount: DayCount, day: Day): number {
  switch (dayCount) {
    case 'ACT/360':
      return YEAR_PARTS / 360;
    case 'ACT/365':
      return YEAR_PARTS / 365;
    case 'ACT/ACT': {
      const { year } = partsOf(day);
      return YEAR_PARTS / ((Date.UTC(year + 1, 0) - Date.UTC(year, 0)) / DAY_MS);
    }
    case '30E/360':
      return (YEAR_PARTS / 360) * (inThirties(day + 1) - inThirties(day));
  }
}

/** Every month has 30 days here, and the 31st is the 30th. */
function inThirties(day: Day): number {
  const { year, month, date } = partsOf(day);
  return 360 * year + 30 * month + Math.min(date, 30);
}
