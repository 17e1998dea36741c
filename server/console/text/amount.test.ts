import { expect, it } from 'vitest';
import { parseAmount } from './amount.ts';

it.each([
  ['49.99', 2, 49_99n],
  ['-49,9', 2, 49_90n],
  [' 1,500.00 ', 2, 1_500_00n],
  ['1.500,00', 2, 1_500_00n],
  ['1 500', 2, 1_500_00n],
  ['1,500', 2, 1_500_00n],
  ['1,500', 3, 1_500n],
  ['1,500', 0, 1_500n],
])('reads %j at scale %i', (text, scale, minor) => {
  expect(parseAmount(text, scale)).toBe(minor);
});

it.each(['', 'ten', '49.9999', '1,50,0', '1,500.001', '9'.repeat(40)])('refuses %j', (text) => {
  expect(() => parseAmount(text, 2)).toThrow(RangeError);
});
