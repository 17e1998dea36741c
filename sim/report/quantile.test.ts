import { expect, it } from 'vitest';
import { median, type QuantileMethod, quantile } from './quantile.ts';

const HUNDRED = Array.from({ length: 100 }, (_, i) => i + 1);
const METHODS: QuantileMethod[] = ['nearest', 'above', 'linear'];

it.each<[QuantileMethod, number[]]>([
  ['nearest', [1, 25, 50, 100]],
  ['above', [1, 26, 51, 100]],
  ['linear', [1, 25.75, 50.5, 100]],
])('picks quantiles by the method %s', (method, expected) => {
  expect([0, 0.25, 0.5, 1].map((share) => quantile(HUNDRED, share, method))).toEqual(expected);
});

it('takes the nearest rank by default, whatever the rounding of the share', () => {
  expect([0.07, 0.99, 0.999].map((share) => quantile(HUNDRED, share))).toEqual([7, 99, 100]);
});

it.each(METHODS)('gives the only value, and NaN of none, by the method %s', (method) => {
  expect(quantile([Infinity], 0.99, method)).toBe(Infinity);
  expect(quantile([], 0.5, method)).toBeNaN();
});

it('finds the median of values in any order, and leaves them in that order', () => {
  const values = [100, 9, 20, 3];
  expect([median(values), median(values, 'above'), median([10, 1, 2])]).toEqual([14.5, 20, 2]);
  expect(values).toEqual([100, 9, 20, 3]);
});
