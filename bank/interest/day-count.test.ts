import { expect, it } from 'vitest';
import { daysFrom, parseDay } from '../basics/dates.ts';
import { type DayCount, partsOfDay, YEAR_PARTS } from './day-count.ts';

function partsBetween(dayCount: DayCount, start: string, end: string): number {
  const days = daysFrom(parseDay('start', start), parseDay('end', end) - 1);
  return days.reduce((sum, day) => sum + partsOfDay(dayCount, day), 0);
}

// Dates and counts are those of ISDA's table 30-360-2006ISDADefs, as public tests quote it.
it.each([
  ['2007-01-15', '2007-01-30', 15, 15],
  ['2007-01-15', '2007-02-15', 31, 30],
  ['2007-01-15', '2007-07-15', 181, 180],
  ['2007-09-30', '2008-03-31', 183, 180],
  ['2007-09-30', '2007-10-31', 31, 30],
  ['2007-09-30', '2008-09-30', 366, 360],
  ['2007-01-15', '2007-01-31', 16, 15],
  ['2007-01-31', '2007-02-28', 28, 28],
  ['2007-02-28', '2007-03-31', 31, 32],
  ['2006-08-31', '2007-02-28', 181, 178],
  ['2007-02-28', '2007-08-31', 184, 182],
  ['2007-02-14', '2007-02-28', 14, 14],
  ['2007-02-26', '2008-02-29', 368, 363],
  ['2008-02-29', '2009-02-28', 365, 359],
  ['2008-02-29', '2008-03-30', 30, 31],
  ['2008-02-29', '2008-03-31', 31, 31],
  ['2007-02-28', '2007-03-05', 5, 7],
  ['2007-10-31', '2007-11-28', 28, 28],
  ['2007-08-31', '2008-02-29', 182, 179],
  ['2008-02-29', '2008-08-31', 184, 181],
  ['2008-08-31', '2009-02-28', 181, 178],
  ['2009-02-28', '2009-08-31', 184, 182],
])('from %s to %s are %i actual days, and %i by 30E/360', (start, end, actual, byThirties) => {
  expect(partsBetween('ACT/360', start, end)).toBe((actual * YEAR_PARTS) / 360);
  expect(partsBetween('ACT/365', start, end)).toBe((actual * YEAR_PARTS) / 365);
  expect(partsBetween('30E/360', start, end)).toBe((byThirties * YEAR_PARTS) / 360);
});

it('ACT/ACT counts each day by the length of its own year', () => {
  expect(partsBetween('ACT/ACT', '2003-11-01', '2004-05-01')).toBe(
    (61 * YEAR_PARTS) / 365 + (121 * YEAR_PARTS) / 366,
  );
});
