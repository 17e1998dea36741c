import { expect, it } from 'vitest';
import { daysFrom, parseDay } from '../basics/dates.ts';
import { DAY_COUNTS, type DayCount, dayCountName, partsBetween, YEAR_PARTS } from './day-count.ts';

/** Adds up the single days of a period. As in ISDA's table, the loan matures on 2009-02-28. */
function partsOf(dayCount: DayCount, first: string, next: string, months = 0): number {
  const [start, end] = [parseDay('start', first), parseDay('end', next)];
  const period = { start, end, months, isLast: next === '2009-02-28' };
  const days = daysFrom(start, end - 1).map((day) => partsBetween(dayCount, period, day, day + 1));
  expect(Math.min(...days)).toBeGreaterThanOrEqual(0);
  return days.reduce((sum, parts) => sum + parts, 0);
}

// Dates and counts are those of ISDA's table 30-360-2006ISDADefs, as public tests quote it.
it.each([
  ['2007-01-15', '2007-01-30', 15, 15, 15, 15],
  ['2007-01-15', '2007-02-15', 31, 30, 30, 30],
  ['2007-01-15', '2007-07-15', 181, 180, 180, 180],
  ['2007-09-30', '2008-03-31', 183, 180, 180, 180],
  ['2007-09-30', '2007-10-31', 31, 30, 30, 30],
  ['2007-09-30', '2008-09-30', 366, 360, 360, 360],
  ['2007-01-15', '2007-01-31', 16, 15, 16, 15],
  ['2007-01-31', '2007-02-28', 28, 28, 28, 30],
  ['2007-02-28', '2007-03-31', 31, 32, 33, 30],
  ['2006-08-31', '2007-02-28', 181, 178, 178, 180],
  ['2007-02-28', '2007-08-31', 184, 182, 183, 180],
  ['2007-02-14', '2007-02-28', 14, 14, 14, 16],
  ['2007-02-26', '2008-02-29', 368, 363, 363, 364],
  ['2008-02-29', '2009-02-28', 365, 359, 359, 358],
  ['2008-02-29', '2008-03-30', 30, 31, 31, 30],
  ['2008-02-29', '2008-03-31', 31, 31, 32, 30],
  ['2007-02-28', '2007-03-05', 5, 7, 7, 5],
  ['2007-10-31', '2007-11-28', 28, 28, 28, 28],
  ['2007-08-31', '2008-02-29', 182, 179, 179, 180],
  ['2008-02-29', '2008-08-31', 184, 181, 182, 180],
  ['2008-08-31', '2009-02-28', 181, 178, 178, 178],
  ['2009-02-28', '2009-08-31', 184, 182, 183, 180],
])(
  'from %s to %s are %i actual days, and %i by 30E/360',
  (start, end, actual, byThirties, bond, isda) => {
    expect(partsOf('ACT/360', start, end)).toBe((actual * YEAR_PARTS) / 360);
    expect(partsOf('ACT/365', start, end)).toBe((actual * YEAR_PARTS) / 365);
    expect(partsOf('30E/360', start, end)).toBe((byThirties * YEAR_PARTS) / 360);
    expect(partsOf('30/360', start, end)).toBe((bond * YEAR_PARTS) / 360);
    expect(partsOf('30E/360-ISDA', start, end)).toBe((isda * YEAR_PARTS) / 360);
  },
);

it('ACT/ACT counts each day by the length of its own year', () => {
  expect(partsOf('ACT/ACT', '2003-11-01', '2004-05-01')).toBe(
    (61 * YEAR_PARTS) / 365 + (121 * YEAR_PARTS) / 366,
  );
});

it('ACT/ACT-END counts each day by the year of the next one', () => {
  expect(partsOf('ACT/ACT-END', '2003-11-01', '2004-05-01')).toBe(
    (60 * YEAR_PARTS) / 365 + (122 * YEAR_PARTS) / 366,
  );
});

it('MONTH/12 gives a period its months, however many days it has', () => {
  expect(partsOf('MONTH/12', '2024-01-31', '2024-02-29', 1)).toBe(YEAR_PARTS / 12);
  expect(partsOf('MONTH/12', '2024-06-30', '2024-09-30', 3)).toBe(YEAR_PARTS / 4);
});

it('reads the names that contracts have', () => {
  expect(DAY_COUNTS.map(dayCountName)).toEqual(DAY_COUNTS);
  const names = ['30E/360 (ISDA)', '30/360 ISDA', '30/360 (Bond Basis)', 'Actual/Actual End'];
  expect(names.map(dayCountName)).toEqual(['30E/360-ISDA', '30/360', '30/360', 'ACT/ACT-END']);
});
