import { expect, it, onTestFinished, vi } from 'vitest';
import { BEHIND_MS_MAX, openLoopOf, runOpenLoops } from './open-loops.ts';

it('offers the rates in order, until the system itself falls behind', async () => {
  // Each look at the clock takes a millisecond, and the 31st transfer stalls.
  let [nowMs, sent] = [0, 0];
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => ++nowMs);
  onTestFinished(() => clock.mockRestore());
  const send = () => {
    if (++sent === 31) nowMs += BEHIND_MS_MAX;
    return Promise.resolve();
  };
  const rates = [8_000, 200, 400, 100];
  const runs = await runOpenLoops({ rates, seconds: 0.1, send, cpuUs: () => sent * 7 });
  expect(runs.map((run) => [run.perSecond, run.tookMs.length, run.serverCpuUs])).toEqual([
    [100, 10, 70],
    [200, 20, 140],
  ]);
  expect(sent).toBeLessThanOrEqual(10 + 20 + 40);
});

it('summarizes the rounds that reached a rate', () => {
  const runs = [
    { perSecond: 100, tookMs: [1, 2], serverCpuUs: 50 },
    { perSecond: 1_000, tookMs: [9], serverCpuUs: 1 },
    { perSecond: 100, tookMs: [3], serverCpuUs: 10 },
  ];
  expect(openLoopOf(100, runs)).toMatchObject({ turns: 2, latencyMs: { p50: 2 }, serverCpuUs: 20 });
  expect(openLoopOf(10_000, runs)).toMatchObject({ turns: 0, latencyMs: null, serverCpuUs: null });
});
