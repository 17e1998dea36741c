import { expect, it } from 'vitest';
import { GrowthTracker, type ReplicaSize } from './growth.ts';

const HOUR_MS = 3_600_000;
const UNKNOWN = { measuredMs: 0, bytesPerDay: 0, accountsPerDay: 0 };

function replica(unit: number, usedBytes: number, state: ReplicaSize['state'] = 'current') {
  return { unit, usedBytes, accounts: usedBytes / 100, state };
}

/** Observes one replica every hour, with the size that `sizeAt` returns for the hour. */
function grown(hours: number, sizeAt: (hour: number) => number): GrowthTracker {
  const growth = new GrowthTracker(null);
  for (let hour = 0; hour <= hours; hour += 1)
    growth.observe(hour * HOUR_MS, [replica(1, sizeAt(hour))]);
  return growth;
}

it('has no rates without replicas, before a minute has passed, or from a corrupt record', () => {
  const growth = new GrowthTracker({ samples: { 1: [['a']] } });
  expect(growth.rates).toEqual(UNKNOWN);
  expect(growth.observe(0, [replica(1, 0)])).toBe(true);
  expect(growth.observe(59_000, [replica(1, 100)])).toBe(false);
  expect(growth.rates).toEqual(UNKNOWN);
  growth.observe(60_000, [replica(1, 100)]);
  expect(growth.rates).toEqual({ measuredMs: 60_000, bytesPerDay: 144_000, accountsPerDay: 1_440 });
});

it('keeps a week, and knows it again after a restart', () => {
  const growth = grown(30 * 24, (hour) => 100 * hour);
  const rates = { measuredMs: 168 * HOUR_MS, bytesPerDay: 2_400, accountsPerDay: 24 };
  expect([growth.rates, growth.record.samples[1]!.length]).toEqual([rates, 169]);
  expect(new GrowthTracker(JSON.parse(JSON.stringify(growth.record))).rates).toEqual(rates);
});

it('is misled neither by a quiet day nor by rows that were deleted days ago', () => {
  expect(grown(168, (hour) => 700 * Math.min(hour, 144)).rates.bytesPerDay).toBe(14_400);
  expect(grown(168, (hour) => 100 * hour + (hour < 99 ? 1e6 : 0)).rates.bytesPerDay).toBe(2_400);
  expect(grown(168, (hour) => 100 * (hour % 24)).rates.bytesPerDay).toBe(0);
});

it('still knows the growth right after a month was archived', () => {
  const { bytesPerDay } = grown(168, (hour) => 700 * hour + (hour < 167 ? 1e6 : 0)).rates;
  expect(bytesPerDay).toBe((6 * 24 * 700) / 7);
});

it('does not count an added or removed replica as growth, and measures how fast it arrived', () => {
  const growth = grown(1, (hour) => 100 * hour);
  growth.observe(2 * HOUR_MS, [replica(1, 200), replica(2, 0, 'empty')]);
  growth.observe(3 * HOUR_MS, [replica(1, 300), replica(2, 1e9, 'behind')]);
  expect([growth.rates, growth.record.receivedBytesPerSecond]).toEqual([UNKNOWN, 0]);
  growth.observe(4 * HOUR_MS, [replica(1, 400), replica(2, 72e9)]);
  growth.observe(5 * HOUR_MS, [replica(1, 500), replica(2, 72e9 + 100)]);
  expect([growth.rates.bytesPerDay, growth.record.receivedBytesPerSecond]).toEqual([4_800, 10e6]);
  growth.observe(6 * HOUR_MS, [replica(1, 600)]);
  expect(growth.rates.bytesPerDay).toBe(2_400);
});

it('forgets what it measured while the clock was ahead', () => {
  const growth = grown(5, (hour) => 100 * hour);
  growth.observe(2 * HOUR_MS + 1, [replica(1, 500)]);
  expect(growth.record.samples[1]!.length).toBe(3);
});
