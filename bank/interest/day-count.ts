import { DAY_MS, type Day, partsOf } from '../basics/dates.ts';

/** The diary and loans keep the place in this list, so new ones go to its end. */
export const DAY_COUNTS = [
  'ACT/360',
  'ACT/365',
  'ACT/ACT',
  '30E/360',
  'MONTH/12',
  'ACT/ACT-END',
  '30/360',
  '30E/360-ISDA',
] as const;
export type DayCount = (typeof DAY_COUNTS)[number];

/** A year has this many parts. It is divisible by 360, 365 and 366, so each day has a whole number. */
export const YEAR_PARTS = 1_603_080;
const MONTH_PARTS = YEAR_PARTS / 12;
const PARTS_OF_360 = YEAR_PARTS / 360;

/** Interest runs from one due day to the next. */
export interface Period {
  readonly start: Day;
  readonly end: Day;
  /** The period has this many months, or 0 if it is counted in days. */
  readonly months: number;
  /** The loan matures at its end. */
  readonly isLast: boolean;
}

/**
 * Gives the parts of a year from one day to another, both within the period. ACT/365 is Fixed, and
 * ACT/ACT is that of ISDA. Only MONTH/12 can have a fraction of a part, which is left to later days.
 */
export function partsBetween(dayCount: DayCount, period: Period, from: Day, to: Day): number {
  return partsUpTo(dayCount, period, to) - partsUpTo(dayCount, period, from);
}

/** Contracts also write Act/360, Actual/365 (Fixed), ACT/365F, ACT/ACT ISDA and 30E/360 (ISDA). */
export function dayCountName(text: string): string {
  return text
    .normalize('NFKC')
    .toUpperCase()
    .replace(/[\s()]/g, '')
    .replaceAll('ACTUAL', 'ACT')
    .replace(/(?<=^ACT\/365)F(IXED)?$|(?<=^ACT\/ACT|^30\/360)-?ISDA$|(?<=^30\/360)BONDBASIS$/, '')
    .replace(/(?<=^30E\/360)(?=ISDA$)|(?<=^ACT\/ACT)(?=END$)/, '-');
}

/** The count begins at some day that is the same for the whole period. */
function partsUpTo(dayCount: DayCount, { start, end, months, isLast }: Period, day: Day): number {
  switch (dayCount) {
    case 'ACT/360':
      return day * PARTS_OF_360;
    case 'ACT/365':
      return day * (YEAR_PARTS / 365);
    case 'ACT/ACT':
      return inActualYears(day);
    case 'ACT/ACT-END':
      return inActualYears(day + 1);
    case 'MONTH/12':
      return Math.floor((months * MONTH_PARTS * (day - start)) / (end - start));
    case '30E/360':
      return inThirties(day, (date) => Math.min(date, 30));
    case '30/360': {
      // ISDA 2006, 4.16 (f): a 31st counts as the 30th only if the period began on one of the two.
      const isShort = day === start || partsOf(start).date >= 30;
      return inThirties(day, (date) => (isShort ? Math.min(date, 30) : date));
    }
    case '30E/360-ISDA': {
      // ISDA 2006, 4.16 (h): a month's last day counts as the 30th, except in February at maturity.
      const isMonthEnd = partsOf(day + 1).date === 1;
      const matures = isLast && day === end;
      return inThirties(day, (date) => (isMonthEnd && !(matures && date < 30) ? 30 : date));
    }
  }
}

function inActualYears(day: Day): number {
  const { year } = partsOf(day);
  const [first, next] = [Date.UTC(year, 0) / DAY_MS, Date.UTC(year + 1, 0) / DAY_MS];
  return year * YEAR_PARTS + (day - first) * (YEAR_PARTS / (next - first));
}

/** Every month has 30 days here, and `counted` says as which of them a date counts. */
function inThirties(day: Day, counted: (date: number) => number): number {
  const { year, month, date } = partsOf(day);
  return (360 * year + 30 * month + counted(date)) * PARTS_OF_360;
}
