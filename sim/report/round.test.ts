import { expect, it } from 'vitest';
import { msUp, perSecond, shareDown } from './round.ts';

it('rounds fractions down, so that less than all never shows as 1', () => {
  expect(shareDown(9_999_999, 10_000_000)).toBe(0.999999);
  expect(shareDown(594, 600)).toBe(0.99);
  expect(shareDown(3, 3)).toBe(1);
  expect(shareDown(0, 0)).toBe(0);
});

it('rounds times up, but ignores floating-point error', () => {
  expect(msUp(800.01)).toBe(800.1);
  expect(msUp(0.1 + 0.2)).toBe(0.3);
  expect(msUp(Number.POSITIVE_INFINITY)).toBeNull();
  expect(Object.is(msUp(0), 0)).toBe(true);
});

it('takes rates over the time given', () => {
  expect(perSecond(599_950, 60_000)).toBe(9_999.2);
  expect(perSecond(1, 0)).toBe(0);
});
