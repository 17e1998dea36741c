import { expect, it } from 'vitest';
import { scaledCacheSize } from './memory-budget.ts';

it.each([
  [0.5, 32],
  [1.5, 32],
  [2.25, 128],
  [3, 256],
  [64, 256],
])('gives a cache of 256, with %f GiB of memory, the size %i', (gib, size) => {
  expect(scaledCacheSize(256, gib * 2 ** 30)).toBe(size);
});
