import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type CostSample, meanError, predicted, solveCosts } from './solve.ts';

const NAMES = ['a', 'b', 'c'] as const;

describe('costs fitted to samples', () => {
  it('are recovered from exact samples', async () => {
    const cost = fc.double({ min: 0, max: 100, noNaN: true });
    await fc.assert(
      fc.property(cost, cost, cost, (a, b, c) => {
        const costs = { a: a + 1, b, c };
        const counts = [
          { a: 10, b: 0, c: 1 },
          { a: 20, b: 5, c: 0 },
          { a: 7, b: 100, c: 30 },
          { a: 1, b: 3, c: 90 },
        ];
        const samples = counts.map((count) => ({ counts: count, us: predicted(costs, count) }));
        const found = solveCosts(NAMES, samples);
        for (const name of NAMES) expect(found[name]).toBeCloseTo(costs[name], 1);
      }),
      { numRuns: 50 },
    );
  });

  it('are never negative, even if a sample with more operations cost less', () => {
    const samples: CostSample[] = [
      { counts: { a: 1, b: 0 }, us: 100 },
      { counts: { a: 1, b: 50 }, us: 80 },
    ];
    const found = solveCosts(['a', 'b'], samples);
    expect(found.b).toBe(0);
    expect(found.a).toBeGreaterThan(80);
    expect(meanError(found, samples)).toBeLessThan(0.2);
  });
});
