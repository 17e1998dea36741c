import { expect, test } from 'vitest';
import { CpuCores } from './cores.ts';
import { Random } from './random.ts';
import { Scheduler } from './scheduler.ts';

function ends(count: number, tasksUs: readonly number[]): number[] {
  const scheduler = new Scheduler(new Random(1, 'order'));
  const cores = new CpuCores(scheduler, count);
  const endsUs: number[] = [];
  for (const [i, us] of tasksUs.entries()) {
    cores.run(
      i,
      () => us,
      () => {
        endsUs[i] = scheduler.nowUs;
      },
    );
  }
  scheduler.run(1e9);
  return endsUs;
}

test('threads that share cores get no more CPU time than there is', () => {
  expect(ends(Number.POSITIVE_INFINITY, [5_000, 7_000, 1_000])).toEqual([5_000, 7_000, 1_000]);
  expect(Math.max(...ends(1, [5_000, 7_000, 1_000]))).toBe(13_000);
  expect(Math.max(...ends(2, [6_000, 6_000, 6_000, 6_000]))).toBe(12_000);
});

test('a short task need not wait for the end of a long one', () => {
  const [long, short] = ends(1, [50_000, 1_000]);
  expect(long).toBe(51_000);
  expect(short).toBeLessThanOrEqual(3_000);
});

test('threads on a fraction of a core use up their quota, and are then throttled', () => {
  expect(ends(0.4, [30_000])).toEqual([30_000]);
  const [all] = ends(0.4, [100_000]);
  expect(all).toBe(220_000);
  expect(Math.max(...ends(1.5, [100_000, 100_000, 100_000]))).toBeGreaterThanOrEqual(175_000);
});
