import { expect, it } from 'vitest';
import { RateLimiter } from './pace.ts';

it('delays each request by the time that the earlier ones take at the rate', () => {
  const turns = new RateLimiter(1_000);
  expect([100, 30, 500].map((count) => turns.take(count, 7))).toEqual([0, 100, 130]);
  expect(turns.take(1, 607)).toBe(30);
});

it('makes up for a short delay, and allows no larger burst after a long idle time', () => {
  const turns = new RateLimiter(1_000);
  const waitsAt = (nowMs: number) => Array.from({ length: 4 }, () => turns.take(100, nowMs));
  turns.take(100, 0);
  expect(waitsAt(250)).toEqual([0, 0, 50, 150]);
  expect(waitsAt(3_600_000)).toEqual([0, 0, 0, 50]);
});

it.each([0, -1, Number.NaN])('refuses a rate of %d', (perSecond) => {
  expect(() => new RateLimiter(perSecond)).toThrow('a rate must be above 0');
});
