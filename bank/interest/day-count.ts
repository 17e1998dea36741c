import { DAY_MS, type Day, partsOf } from '../basics/dates.ts';

/**
 * The day count conventions. Products and loans store the index, so add new ones only at the end.
 */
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

/**
 * Fixed-point scale of year fractions: a year has 1,603,080 parts. That is divisible by 360, 365
 * and 366, so each day is a whole number of parts.
 */
export const YEAR_PARTS = 1_603_080;
const MONTH_PARTS = YEAR_PARTS / 12;
const PARTS_OF_360 = YEAR_PARTS / 360;

/** An interest period, from one due day (`start`) to the next (`end`, exclusive). */
export interface InterestPeriod {
  readonly start: Day;
  readonly end: Day;
  /** Length of the period in months, or 0 if it is defined in days. */
  readonly months: number;
  /** True if the loan matures at the end of this period. */
  readonly isLast: boolean;
}

/**
 * Returns the year fraction between two days within `period`, in 1/YEAR_PARTS of a year. ACT/365 is
 * Fixed, and ACT/ACT is ISDA. Only MONTH/12 rounds, and leaves the remainder to later days.
 */
export function partsBetween(
  dayCount: DayCount,
  period: InterestPeriod,
  from: Day,
  to: Day,
): number {
  return partsUpTo(dayCount, period, to) - partsUpTo(dayCount, period, from);
}

/**
 * Normalises a day count's spelling, such as Act/360, Actual/365 (Fixed), ACT/365F or 30E/360
 * (ISDA). It does not validate.
 */
export function dayCountName(text: string): string {
  return text
    .normalize('NFKC')
    .toUpperCase()
    .replace(/[\s()]/g, '')
    .replaceAll('ACTUAL', 'ACT')
    .replace(/(?<=^ACT\/365)F(IXED)?$|(?<=^ACT\/ACT|^30\/360)-?ISDA$|(?<=^30\/360)BONDBASIS$/, '')
    .replace(/(?<=^30E\/360)(?=ISDA$)|(?<=^ACT\/ACT)(?=END$)/, '-');
}

/**
 * Returns the time up to `day` in 1/YEAR_PARTS of a year, from an arbitrary origin. Only
 * differences within one period are meaningful.
 */
function partsUpTo(
  dayCount: DayCount,
  { start, end, months, isLast }: InterestPeriod,
  day: Day,
): number {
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
      // ISDA 2006, 4.16 (f): a 31st counts as the 30th only if the period began on a 30th or 31st.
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

/**
 * Returns the time up to `day` in 1/YEAR_PARTS of a year, with months of 30 days. `counted` maps a
 * day of the month to the one it counts as.
 */
function inThirties(day: Day, counted: (date: number) => number): number {
  const { year, month, date } = partsOf(day);
  return (360 * year + 30 * month + counted(date)) * PARTS_OF_360;
}
