import os from 'node:os';
import { afterEach, expect, it, vi } from 'vitest';
import { JumpGuard } from './jump-guard.ts';

afterEach(() => void vi.restoreAllMocks());

const LIMIT_MS = 60_000;
const DAY_MS = 86_400_000;

function machine() {
  const clocks = { ranMs: 0, sleptMs: 0, wrongMs: 0 };
  const trueMs = () => Date.UTC(2030, 0) + clocks.ranMs + clocks.sleptMs;
  vi.spyOn(Date, 'now').mockImplementation(() => trueMs() + clocks.wrongMs);
  vi.spyOn(performance, 'now').mockImplementation(() => clocks.ranMs);
  vi.spyOn(os, 'uptime').mockImplementation(() => 500 + (clocks.ranMs + clocks.sleptMs) / 1_000);
  const levels: string[] = [];
  const guard = new JumpGuard(LIMIT_MS, (level) => void levels.push(level));
  /** Sets the clock an hour later, and gives the error of the guarded time. */
  const errorAt = (wrongMs: number) => {
    clocks.ranMs += 3_600_000;
    clocks.wrongMs = wrongMs;
    return guard.nowMs() - trueMs();
  };
  return { clocks, trueMs, levels, guard, errorAt };
}

it('ignores large jumps, and logs their start and end', () => {
  const { errorAt, levels, guard } = machine();
  expect([LIMIT_MS + 1, 365 * DAY_MS, DAY_MS, DAY_MS].map(errorAt)).toEqual([0, 0, 0, 0]);
  expect(guard.ignoredMs).toBe(DAY_MS);
  expect([errorAt(300), guard.ignoredMs, levels]).toEqual([300, 0, ['error', 'info']]);
});

it('follows small steps, and a clock that goes back and returns', () => {
  const steps = [LIMIT_MS, -DAY_MS, 0];
  expect(steps.map(machine().errorAt)).toEqual(steps);
});

it.each([0, DAY_MS])('counts the sleep of a machine whose clock is %i ms ahead', (wrongMs) => {
  const { errorAt, clocks, guard } = machine();
  errorAt(wrongMs);
  clocks.sleptMs = 3 * DAY_MS;
  expect([errorAt(wrongMs), guard.ignoredMs]).toEqual([0, wrongMs]);
});

it('follows a jump once the cluster is ahead too', () => {
  const { errorAt, guard, trueMs } = machine();
  errorAt(DAY_MS);
  guard.compareWith(trueMs() + DAY_MS / 2);
  expect(errorAt(DAY_MS)).toBe(0);
  guard.compareWith(trueMs() + DAY_MS);
  expect([DAY_MS, 2 * DAY_MS].map(errorAt)).toEqual([DAY_MS, DAY_MS]);
});
