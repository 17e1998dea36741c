import { expect, it } from 'vitest';
import { formatEvery, parseEvery } from './text.ts';

it.each([
  ['6m', '6m'],
  ['6mo', '6m'],
  ['2w', '14d'],
  ['1 week', '7d'],
])('reads every %s as %s', (text, every) => {
  expect(formatEvery(parseEvery('every', text))).toBe(every);
});

it('refuses minutes', () => {
  expect(() => parseEvery('every', '6min')).toThrow('is not a number of months, weeks or days');
});
