import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BUCKETS, bucketOf, quantileMs } from './buckets.ts';

it('returns a quantile that is at most 10 % above the true one', async () => {
  const times = fc.array(fc.double({ min: 0.125, max: 30_000, noNaN: true }), { minLength: 1 });
  await fc.assert(
    fc.property(times, fc.constantFrom(0.5, 0.99), (all, share) => {
      const counts = new Array<number>(BUCKETS).fill(0);
      for (const ms of all) counts[bucketOf(ms)]! += 1;
      const exact = all.toSorted((a, b) => a - b)[Math.ceil(share * all.length) - 1]!;
      const ratio = quantileMs(counts, share)! / exact;
      expect(ratio).toBeGreaterThan(0.999_999);
      expect(ratio).toBeLessThan(1.1);
    }),
  );
});

it('has a bucket for any latency, and no quantile for an empty histogram', () => {
  expect([bucketOf(0), bucketOf(1e9)]).toEqual([0, BUCKETS - 1]);
  expect(quantileMs([0, 0], 0.5)).toBeNull();
});
