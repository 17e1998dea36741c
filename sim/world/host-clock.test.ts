import { expect, it } from 'vitest';
import { HostClock } from './host-clock.ts';
import { Random } from './random.ts';
import { Scheduler } from './scheduler.ts';

it('the wall clock is corrected after a drift, but the monotonic clock keeps its error', () => {
  const scheduler = new Scheduler(new Random(1, 'order'));
  const clock = new HostClock(scheduler);
  scheduler.run(1_000_000);
  clock.drift(200_000);
  scheduler.run(2_000_000);
  expect([clock.monotonicUs, clock.wallUs]).toEqual([2_200_000, 2_200_000]);
  expect(clock.realUs(5_000)).toBeCloseTo(4_166.7, 1);
  clock.drift(-500_000);
  expect([clock.monotonicUs, clock.wallUs]).toEqual([2_200_000, 2_200_000]);
  scheduler.run(3_000_000);
  expect([clock.monotonicUs, clock.wallUs]).toEqual([2_700_000, 2_700_000]);
  clock.drift(0);
  scheduler.run(4_000_000);
  expect([clock.monotonicUs, clock.wallUs]).toEqual([3_700_000, 4_000_000]);
});
