import { expect, it } from 'vitest';
import { endOf, isEndOf, parseEnd } from './block-end.ts';

const NOW_MS = Date.parse('2027-01-30T12:00:00.250Z');
const NOW_NS = BigInt(NOW_MS) * 1_000_000n;

it('a block until a day lasts through that day, and a retry knows its own block', () => {
  const { timeout, untilNs } = parseEnd({ until: '2027-01-31' }, NOW_MS);
  expect(timeout).toBe(36 * 3_600);
  expect(isEndOf({ timestamp: NOW_NS, timeout }, untilNs!)).toBe(true);
  expect(isEndOf({ timestamp: NOW_NS, timeout: timeout + 3_600 }, untilNs!)).toBe(false);
  expect(isEndOf({ timestamp: untilNs!, timeout: 0 }, untilNs!)).toBe(false);
});

it('takes a duration in days, or no end', () => {
  expect(parseEnd({ for: '180d' }, NOW_MS).timeout).toBe(15_552_000);
  expect(endOf({ timestamp: NOW_NS, ...parseEnd({}, NOW_MS) })).toBeNull();
});

it.each([
  [{ until: '2027-01-29' }, 'is in the past'],
  [{ until: '2200-01-01' }, 'more than 136 years'],
  [{ for: '0s' }, '--for takes a time'],
  [{ for: '60' }, '--for takes a time'],
  [{ for: '1d', until: '2027-02-01' }, 'exclude each other'],
])('refuses %o', (flags, text) => {
  expect(() => parseEnd(flags, NOW_MS)).toThrow(text);
});
