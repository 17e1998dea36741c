import { expect, test } from 'vitest';
import { WRITE_BACK_BUSY_BYTES, WRITE_BACK_BYTES, WRITE_BACK_STEADY_BYTES } from '../limits.ts';
import { WriteBackTimer } from './write-back-timer.ts';

/**
 * Returns when a write-back is due for a unit that evenly applies `bytes` per half second until
 * `idleMs`.
 */
function dueAfterMs(bytes: number, idleMs = Number.POSITIVE_INFINITY, seed = 0): number {
  const timer = new WriteBackTimer(seed);
  timer.writtenBack(0);
  let nowMs = 0;
  while (!timer.isDue((bytes * Math.min(nowMs, idleMs)) / 500, nowMs)) nowMs += 50;
  return nowMs;
}

test('a quiet unit is written back after half a second, a steady one after one, and a busy one after two', () => {
  expect(dueAfterMs(WRITE_BACK_STEADY_BYTES - 1)).toBe(500);
  expect(dueAfterMs(WRITE_BACK_BUSY_BYTES - 1)).toBe(1_000);
  expect(dueAfterMs(WRITE_BACK_BUSY_BYTES)).toBe(2_000);
});

test('a unit that falls idle stops postponing its write-back', () => {
  expect(dueAfterMs(WRITE_BACK_BUSY_BYTES, 600)).toBe(1_000);
});

test('a full write batch is due at once', () => {
  expect(dueAfterMs(2 * WRITE_BACK_BYTES)).toBe(250);
});

test('busy replicas with different seeds write back at different times, and none later', () => {
  const dueMs = (seed: number) => dueAfterMs(4 * WRITE_BACK_BUSY_BYTES, undefined, seed);
  expect([0, 2 ** 31, 2 ** 32 - 1].map(dueMs)).toEqual([2_000, 1_700, 1_400]);
});
