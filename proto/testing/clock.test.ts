import { performance as imported } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { useTurnClock } from './clock.ts';

it('governs every source of time that the product uses', async () => {
  onTestFinished(useTurnClock(0));
  const read = () => [performance.now(), imported.now(), Date.now()];
  const before = read();
  const hour = sleep(3_600_000, 'over');
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(3_600_000);
  expect(await hour).toBe('over');
  expect(read()).toEqual(before.map((ms) => ms + 3_600_000));
});

it('restores the real sources', () => {
  const sources = () => [sleep, setTimeout, Date, performance, Object.hasOwn(imported, 'now')];
  const before = sources();
  useTurnClock()();
  expect(sources()).toEqual(before);
});
