import { describe, expect, it } from 'vitest';
import { timeScale } from '../html/scales.ts';
import { logOf, steady } from '../testing/records.ts';
import { FRAMES } from './frame.ts';
import { errorPanel } from './panels.ts';
import { seriesOf } from './series.ts';

describe('a series', () => {
  // A hundred requests in 1 s are answered 5 ms later, but one is sent again and takes 250 ms, and
  // one is never answered.
  const rows = steady(1, 0, 1_000, 10, 5).map((row, i) => {
    if (i === 20) return { ...row, done: 450, retries: 1, again: 405 };
    return i === 50 ? { ...row, done: null } : row;
  });

  it('counts by due time and by answer, and what waits at the end of each bucket', () => {
    const series = seriesOf(logOf(rows), 0, 1_000);
    // A p99 wants a hundred requests, and a shape 75 buckets, so a bucket has 1,000 / 75 ms, which
    // is at most 20.
    expect(series.bucketMs).toBe(20);
    expect([...series.offered.slice(0, 3)]).toEqual([100, 100, 100]);
    expect([series.served[9], series.served[10], series.served[22]]).toEqual([100, 50, 150]);
    expect([...series.open.slice(9, 12)]).toEqual([0, 1, 1]);
    expect([series.open[22], series.open[25], series.open[49]]).toEqual([0, 1, 1]);
  });

  it('has errors and latencies where clients saw them, not where their requests fell due', () => {
    const { errors, p50Ms, p99Ms } = seriesOf(logOf(rows), 0, 1_000);
    expect([errors[10], errors[20]]).toEqual([0, 50]);
    expect([p99Ms[10], p50Ms[22], p99Ms[22]]).toEqual([5, 5, 250]);
  });

  it('is drawn with no error before the first one, though its bucket begins earlier', () => {
    const time = timeScale(0, 1_000, 0, 900);
    const svg = errorPanel(seriesOf(logOf(rows), 0, 1_000), time, FRAMES[0]!).draw(0);
    const edges = [...svg.matchAll(/H([\d.]+)V/g)].map(([, x]) => Number(x));
    expect(edges).toEqual([time.at(405), time.at(420)]);
  });

  it('knows what was waiting when it begins', () => {
    const series = seriesOf(logOf(rows), 300, 600);
    // Buckets are 5 ms here. The request that was due at 300 waits at 304.99, and another one since
    // 200.
    expect([series.bucketMs, series.open[0], series.open[1]]).toEqual([5, 2, 1]);
  });

  it('has gaps where there are no requests', () => {
    const series = seriesOf(logOf([{ due: 0, done: 1 }]), 0, 1_000);
    expect(series.p99Ms.filter((ms) => Number.isNaN(ms))).toHaveLength(series.p99Ms.length - 1);
  });
});
