import { expect, it } from 'vitest';
import { blockEndOf, endsNear, minutesWarning, parseEnd } from './block-end.ts';

const NOW_MS = Date.parse('2027-01-30T12:00:00.250Z');
const NOW_NS = BigInt(NOW_MS) * 1_000_000n;

it('a block until a day lasts through that day, and a retry knows its own block', () => {
  const { timeout, untilNs } = parseEnd({ until: '2027-01-31' }, NOW_MS);
  expect(timeout).toBe(36 * 3_600);
  expect(endsNear({ timestamp: NOW_NS, timeout }, untilNs!)).toBe(true);
  expect(endsNear({ timestamp: NOW_NS, timeout: timeout + 3_600 }, untilNs!)).toBe(false);
  expect(endsNear({ timestamp: untilNs!, timeout: 0 }, untilNs!)).toBe(false);
});

it('takes a duration in days, or no end', () => {
  expect(parseEnd({ for: '180d' }, NOW_MS).timeout).toBe(15_552_000);
  expect(blockEndOf({ timestamp: NOW_NS, ...parseEnd({}, NOW_MS) })).toBeNull();
});

it.each([
  ['6m', '2027-01-30T12:06:00.250Z'],
  ['6min', '2027-01-30T12:06:00.250Z'],
  ['2w', '2027-02-13T12:00:00.250Z'],
  ['6mo', '2027-07-30T12:00:00.250Z'],
  ['1mo', '2027-02-28T12:00:00.250Z'],
  ['13mo', '2028-02-29T12:00:00.250Z'],
])('a block for %s ends at %s', (duration, end) => {
  const { timeout } = parseEnd({ for: duration }, NOW_MS);
  expect(new Date(NOW_MS + timeout * 1_000).toISOString()).toBe(end);
});

it('warns of a bare m, with the time at which the block ends', () => {
  expect(minutesWarning({ for: '6m' }, NOW_NS)).toMatch(
    /minutes.* 2027-01-30.12:00.* 6min .* 6mo /,
  );
  for (const duration of ['6min', '6mo'])
    expect(minutesWarning({ for: duration }, NOW_NS)).toBeNull();
});

it.each([
  [{ for: '9999999999mo' }, 'more than 136 years'],
  [{ until: '2027-01-29' }, 'is in the past'],
  [{ until: '2200-01-01' }, 'more than 136 years'],
  [{ for: '0s' }, '--for takes a time'],
  [{ for: '60' }, '--for takes a time'],
  [{ for: '1d', until: '2027-02-01' }, 'exclude each other'],
])('refuses %o', (flags, text) => {
  expect(() => parseEnd(flags, NOW_MS)).toThrow(text);
});
