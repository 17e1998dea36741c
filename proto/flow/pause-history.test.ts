import { expect, it } from 'vitest';
import { ADAPTIVE_TIMEOUT_MS_MAX, PauseHistory } from './pause-history.ts';

/** Records each of these pauses, and returns the time after them. */
function hear(pauses: PauseHistory<string>, silencesMs: readonly number[], fromMs = 0): number {
  let nowMs = fromMs;
  for (const ms of silencesMs) {
    nowMs += ms;
    pauses.heardAfter('it', ms, nowMs);
  }
  return nowMs;
}

it('adds no time for a peer with only a few long pauses', () => {
  const pauses = new PauseHistory<string>();
  const nowMs = hear(pauses, [50, 50, 4_000, 50, 2_000, 50, 900, 50, 700, 90, 60]);
  expect(pauses.extraWaitMs('it', nowMs)).toBe(0);
  expect(pauses.extraWaitMs('another', nowMs)).toBe(0);
});

it('adds time for a peer that often pauses, up to a limit, and forgets old pauses', () => {
  const pauses = new PauseHistory<string>();
  const nowMs = hear(pauses, [250, 50, 400, 300, 50, 200, 900, 350]);
  expect(pauses.extraWaitMs('it', nowMs)).toBe(500);
  expect(pauses.extraWaitMs('it', nowMs + 60_000)).toBe(0);
  const laterMs = hear(pauses, [2_500, 2_500, 2_500, 2_500, 2_500], nowMs);
  expect(pauses.extraWaitMs('it', laterMs)).toBe(ADAPTIVE_TIMEOUT_MS_MAX);
});
