import { expect, it } from 'vitest';
import { FairScheduler } from './fair-scheduler.ts';

it('gives callers equal time, whatever their steps cost and however many wait', async () => {
  let nowMs = 0;
  const turns = new FairScheduler(() => nowMs);
  let order = '';
  const steps = (caller: string, count: number, ms: number) =>
    Array.from({ length: count }, async () => {
      await turns.take(caller);
      nowMs += ms;
      order += caller;
    });
  await Promise.all([...steps('L', 4, 4), ...steps('s', 8, 1)]);
  expect(order).toBe('LssssLssssLL');
});

it('remembers the time of a caller that has one step at a time', async () => {
  let nowMs = 0;
  const turns = new FairScheduler(() => nowMs);
  let order = '';
  const steps = async (caller: string, count: number, ms: number) => {
    for (let i = 0; i < count; i += 1) {
      await turns.take(caller);
      nowMs += ms;
      order += caller;
    }
  };
  await Promise.all([steps('L', 3, 3), steps('s', 6, 1)]);
  expect(order).toBe('LsssLsssL');
});
