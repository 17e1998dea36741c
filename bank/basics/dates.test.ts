import { expect, it } from 'vitest';
import { DAY_MS, daysFrom, firstOfMonth, parseDay, partsOf } from './dates.ts';

it('agrees with Date on each day of the 400-year cycle', () => {
  const days = [...daysFrom(-400, 146_097), parseDay('day', '9999-12-31')];
  const wrong = days.filter((day) => {
    const [time, { year, month, date }] = [new Date(day * DAY_MS), partsOf(day)];
    const isSame =
      year === time.getUTCFullYear() &&
      month === time.getUTCMonth() + 1 &&
      date === time.getUTCDate();
    return !isSame || firstOfMonth(year + 2, month - 24) !== day - date + 1;
  });
  expect(wrong.slice(0, 3)).toEqual([]);
});

it.each([
  ['2026-02-30', 'the calendar has no such day'],
  ['20263101', 'the calendar has no such day'],
  ['1969-12-31', 'not a date after 1970-01-01'],
  ['31.01.2026', 'write it as 2026-01-31'],
])('refuses %s with the reason', (text, reason) => {
  expect(() => parseDay('day', text)).toThrow(reason);
});
