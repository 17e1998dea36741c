import { expect, it } from 'vitest';
import { DAY_MS, daysFrom, firstOfMonth, parseDay, partsOf } from './dates.ts';

it('has the calendar of Date on each day of its cycle of 400 years', () => {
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
