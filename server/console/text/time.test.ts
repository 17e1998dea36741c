import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { exactTime } from './format.ts';
import { parseTime } from './time.ts';

it('reads every time as the page and the command write it', async () => {
  const timestamps = fc.bigInt(1n, 2n ** 63n - 1n);
  await fc.assert(fc.property(timestamps, (ns) => parseTime(exactTime(ns)) === ns));
});

it('counts a time to the end of its second, or of its last decimal', () => {
  expect(exactTime(parseTime('2026-01-31T12:00Z'))).toBe('2026-01-31T12:00:00.999999999Z');
  expect(exactTime(parseTime('2026-01-31T12:00:05.12Z'))).toBe('2026-01-31T12:00:05.129999999Z');
  const noonMs = new Date(2026, 0, 31, 12).getTime();
  expect(parseTime('2026-01-31T12:00')).toBe(BigInt(noonMs) * 1_000_000n + 999_999_999n);
});

it.each([
  ['1', /is not a time\. Write it as/],
  ['01/02/2026', /is not a time\. Write it as/],
  ['2026-01-31', /is not a time\. Write it as/],
  ['2026-02-31T12:00', /no such time/],
  ['2026-13-01T12:00Z', /no such time/],
  ['2026-01-31T12:00:61Z', /no such time/],
  ['1969-01-01T00:00', /between 1970 and 2262/],
  ['1970-01-01T00:00:00.000000000Z', /between 1970 and 2262/],
  ['2263-01-01T00:00', /between 1970 and 2262/],
])('refuses %s', (text, why) => {
  expect(() => parseTime(text)).toThrow(why);
});
