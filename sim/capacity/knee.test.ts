import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findKnee, keepsUp, type RateResult } from './knee.ts';

const BOUNDS = {
  p99MsMax: 100,
  precision: 0.05,
  fromPerSecond: 1_000,
  toPerSecond: 1_000_000,
  durationMs: 1_000,
  batch: 1,
};

/** Simulates a cluster that sustains at most `capacity` transfers per second. */
function upTo(capacity: number): (perSecond: number) => RateResult {
  return (perSecond) => ({
    offeredPerSecond: perSecond,
    answeredPerSecond: Math.min(perSecond, capacity),
    p50Ms: 1,
    p99Ms: perSecond > capacity ? 1_000 : 10,
  });
}

test('the knee is the highest sustained rate, to the requested precision', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 20, max: 400_000 }), (capacity) => {
      const knee = findKnee(upTo(capacity), BOUNDS)!;
      expect(knee.offeredPerSecond).toBeLessThanOrEqual(capacity);
      expect(knee.offeredPerSecond).toBeGreaterThan(capacity * 0.9);
    }),
  );
});

test('no knee is found where nothing keeps up', () => {
  expect(findKnee(upTo(0), BOUNDS)).toBeNull();
});

test('late answers do not keep up, however many there are', () => {
  const late = (perSecond: number): RateResult => ({
    ...upTo(1e6)(perSecond),
    p99Ms: perSecond / 100,
  });
  expect(findKnee(late, BOUNDS)!.offeredPerSecond).toBeLessThanOrEqual(10_000);
});

test('a large request that is answered just after the end is no backlog, but a growing queue is', () => {
  const bounds = { ...BOUNDS, p99MsMax: 500, batch: 1_000 };
  const probe = { offeredPerSecond: 32_000, answeredPerSecond: 31_000, p50Ms: 30, p99Ms: 54 };
  expect(keepsUp(probe, bounds)).toBe(true);
  const queued = { offeredPerSecond: 110_000, answeredPerSecond: 100_000, p50Ms: 180, p99Ms: 230 };
  expect(keepsUp(queued, bounds)).toBe(false);
});
