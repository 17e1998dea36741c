import { expect, it } from 'vitest';
import { parseDay } from '../basics/dates.ts';
import { endOfDate, isSimulatedDay, overdueDays } from './calendar.ts';

const day = (text: string) => parseDay('day', text);

it.each([
  ['Asia/Shanghai', '2026-01-01', '2026-01-01T16:00Z'],
  ['Asia/Kathmandu', '2026-01-01', '2026-01-01T18:15Z'],
  ['Pacific/Kiritimati', '2026-01-01', '2026-01-01T10:00Z'],
  ['Etc/GMT+12', '2026-01-01', '2026-01-02T12:00Z'],
  ['Europe/Berlin', '2026-03-28', '2026-03-28T23:00Z'],
  ['Europe/Berlin', '2026-03-29', '2026-03-29T22:00Z'],
  ['America/New_York', '2026-11-01', '2026-11-02T05:00Z'],
  // Clocks skip 00:00 there in spring, and repeat the hour before it in autumn.
  ['America/Santiago', '2024-09-07', '2024-09-08T04:00Z'],
  ['America/Santiago', '2024-04-06', '2024-04-07T04:00Z'],
  // Samoa had no 2011-12-30.
  ['Pacific/Apia', '2011-12-29', '2011-12-30T10:00Z'],
  ['Pacific/Apia', '2011-12-30', '2011-12-30T10:00Z'],
])('in %s, %s ends at %s', (zone, date, end) => {
  expect(endOfDate(zone, day(date))).toBe(Date.parse(end));
});

it('treats as a rehearsal only days before the opening, and only if the first is over a week before it', () => {
  const openedOn = day('2026-03-10');
  const since = (days: number) => ({ timeZone: 'UTC', openedOn, firstDay: openedOn - days });
  expect(isSimulatedDay(since(7), openedOn - 7)).toBe(false);
  expect([-8, -1, 0].map((i) => isSimulatedDay(since(8), openedOn + i))).toEqual([
    true,
    true,
    false,
  ]);
  const nowMs = Date.parse('2026-03-12T00:00Z');
  expect([-1, 0, 2, 3].map((i) => overdueDays(since(8), openedOn + i, nowMs))).toEqual([
    0, 2, 0, 0,
  ]);
});
