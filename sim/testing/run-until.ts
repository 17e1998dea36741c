import { expect } from 'vitest';
import type { World } from '../world/world.ts';

/**
 * Runs the simulation until the condition holds, which it checks after every event. Fails the test
 * after `seconds` of simulated time.
 */
export function runUntil({ scheduler }: World, holds: () => boolean, seconds = 30): void {
  scheduler.runMs(seconds * 1_000, holds);
  expect(holds()).toBe(true);
}

/**
 * Runs the simulation until the condition holds, and returns how many ms that took. It checks only
 * every `pollMs`, because a check costs more than most events. Throws after `seconds`.
 */
export function pollUntil(
  { scheduler }: World,
  what: string,
  isDone: () => boolean,
  { pollMs, seconds }: { readonly pollMs: number; readonly seconds: number },
): number {
  const startUs = scheduler.nowUs;
  const tookMs = () => (scheduler.nowUs - startUs) / 1_000;
  while (!isDone()) {
    if (tookMs() > seconds * 1_000) throw new Error(`not within ${seconds} s: ${what}`);
    scheduler.runMs(pollMs);
  }
  return tookMs();
}
