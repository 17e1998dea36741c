import { expect, it } from 'vitest';
import { formatEvery, parseEvery } from './text.ts';

it.each([
  ['6m', '6m'],
  ['6mo', '6m'],
  ['2w', '14d'],
  ['1 week', '7d'],
  ['Monthly', '1m'],
  ['bi-weekly', '14d'],
  ['Semi-annual', '6m'],
  ['annually', '12m'],
])('reads every %s as %s', (text, every) => {
  expect(formatEvery(parseEvery('every', text))).toBe(every);
});

it.each(['6min', 'bimonthly', 'semi-monthly'])('refuses %s', (text) => {
  expect(() => parseEvery('every', text)).toThrow('is not a number of months, weeks or days');
});
