import { describe, expect, it } from 'vitest';
import { Random } from '../world/random.ts';
import { type Arrivals, SteadyArrivals } from './arrivals.ts';
import { BankDayArrivals } from './bank-day.ts';

const HOUR_MS = 3_600_000;

function all(arrivals: Arrivals): number[] {
  const times: number[] = [];
  for (let at = arrivals.next(); at !== Infinity; at = arrivals.next()) times.push(at);
  return times;
}

function ascend(times: readonly number[]): boolean {
  return times.every((at, i) => i === 0 || at >= times[i - 1]!);
}

describe('steady arrivals', () => {
  it('come at the given rate, independently of each other', () => {
    const times = all(new SteadyArrivals(new Random(1, 'test'), 1_000, 10_000));
    expect(times.length).toBeGreaterThan(9_600);
    expect(times.length).toBeLessThan(10_400);
    expect(ascend(times)).toBe(true);
    // In a Poisson process e^-1 of the gaps are longer than the mean.
    const long = times.filter((at, i) => at - (times[i - 1] ?? 0) > 1).length / times.length;
    expect(long).toBeGreaterThan(0.33);
    expect(long).toBeLessThan(0.41);
  });
});

describe('the bank day', () => {
  const times = all(new BankDayArrivals(new Random(1, 'test'), 2, 24 * HOUR_MS));
  const inHour = (hour: number) => times.filter((at) => Math.floor(at / HOUR_MS) === hour).length;

  it('has the mean rate over its 24 hours', () => {
    expect(Math.abs(times.length - 2 * 86_400)).toBeLessThan(100);
    expect(ascend(times)).toBe(true);
  });

  it('has a peak when salaries come, a batch at the end of the day, and quiet nights', () => {
    const noon = inHour(12);
    expect(inHour(8)).toBeGreaterThan(2 * noon);
    expect(inHour(22)).toBeGreaterThan(1.5 * noon);
    expect(inHour(3)).toBeLessThan(noon / 10);
    expect(inHour(3)).toBeGreaterThan(0);
  });

  it('leaves most of each minute idle', () => {
    const busy = new Set(times.map((at) => Math.floor(at / 1_000)));
    expect(busy.size).toBeLessThan(86_400 / 15);
  });

  it('is compressed into a shorter run with the same mean', () => {
    const short = all(new BankDayArrivals(new Random(1, 'test'), 1_000, 10_000));
    expect(Math.abs(short.length - 10_000)).toBeLessThan(10);
    expect(short.at(-1)).toBeLessThan(10_000);
    expect(ascend(short)).toBe(true);
  });
});
