import { expect, it } from 'vitest';
import { PATIENCE_MS_MAX, Rhythm } from './rhythm.ts';

/** Tells the rhythm of each of these silences, and gives the time after them. */
function hear(rhythm: Rhythm<string>, silencesMs: readonly number[], fromMs = 0): number {
  let nowMs = fromMs;
  for (const ms of silencesMs) {
    nowMs += ms;
    rhythm.heardAfter('it', ms, nowMs);
  }
  return nowMs;
}

it('has no patience with one that mostly speaks, though it fell silent for long now and then', () => {
  const rhythm = new Rhythm<string>();
  const nowMs = hear(rhythm, [50, 50, 4_000, 50, 2_000, 50, 900, 50, 700, 90, 60]);
  expect(rhythm.patienceMs('it', nowMs)).toBe(0);
  expect(rhythm.patienceMs('another', nowMs)).toBe(0);
});

it('waits for one that is often silent as it has shown, within bounds, and forgets', () => {
  const rhythm = new Rhythm<string>();
  const nowMs = hear(rhythm, [250, 50, 400, 300, 50, 200, 900, 350]);
  expect(rhythm.patienceMs('it', nowMs)).toBe(500);
  expect(rhythm.patienceMs('it', nowMs + 60_000)).toBe(0);
  const laterMs = hear(rhythm, [2_500, 2_500, 2_500, 2_500, 2_500], nowMs);
  expect(rhythm.patienceMs('it', laterMs)).toBe(PATIENCE_MS_MAX);
});
