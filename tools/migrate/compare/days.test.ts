import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatDay } from '../../../bank/basics/dates.ts';
import { DayEnds, dayOfNumber } from './days.ts';

test.each([
  ['UTC', 1_440, 20260131, '2026-02-01T00:00:00Z'],
  ['+08:00', 1_440, 20260131, '2026-01-31T16:00:00Z'],
  ['Asia/Kathmandu', 18 * 60, 20260131, '2026-01-31T12:15:00Z'],
  ['America/New_York', 26 * 60, 20260131, '2026-02-01T07:00:00Z'],
  ['Europe/Prague', 1_440, 20260328, '2026-03-28T23:00:00Z'],
  ['Europe/Prague', 1_440, 20260329, '2026-03-29T22:00:00Z'],
  // Clocks skip 02:30 on 29 March, and show it twice on 25 October.
  ['Europe/Prague', 26.5 * 60, 20260328, '2026-03-29T01:30:00Z'],
  ['Europe/Prague', 26.5 * 60, 20261024, '2026-10-25T00:30:00Z'],
])('in %s, %i minutes after its midnight, %i ends at %s', (zone, minutes, date, end) => {
  const last = new DayEnds(zone, minutes).endOf(dayOfNumber(date)!);
  expect(last + 1n).toBe(BigInt(Date.parse(end)) * 1_000_000n);
});

test("a day's last nanosecond is in it, and the next one is in the next day", async () => {
  const zone = fc.constantFrom('Europe/Prague', 'America/Sao_Paulo', 'Pacific/Auckland', '-11:00');
  const minutes = fc.integer({ min: 1, max: 2_879 });
  await fc.assert(
    fc.property(zone, minutes, fc.integer({ min: 400, max: 30_000 }), (name, end, day) => {
      const ends = new DayEnds(name, end);
      expect([0n, 1n].map((ns) => ends.dayAt(ends.endOf(day) + ns))).toEqual([day, day + 1]);
    }),
    { numRuns: 30 },
  );
});

test('only a date of the calendar is a day', () => {
  expect(formatDay(dayOfNumber(20240229)!)).toBe('2024-02-29');
  expect([0, 7, 20250229, 20261301, 20260100, 4_000_000_000].map(dayOfNumber)).toEqual(
    Array(6).fill(null),
  );
});
