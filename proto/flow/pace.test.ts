import { expect, it } from 'vitest';
import { Pace } from './pace.ts';

const OPTIONS = { answerMsMax: 100, min: 4, start: 16, max: 64 };

/** Answers everything that is in flight, each time after `tookMs`, for this many rounds. */
function answer(pace: Pace, rounds: number, tookMs: (limit: number) => number, fromMs = 0): number {
  let nowMs = fromMs;
  for (let i = 0; i < rounds; i += 1) {
    const inFlight = Math.floor(pace.limit);
    const ms = tookMs(inFlight);
    nowMs += ms;
    for (let k = 0; k < inFlight; k += 1) pace.answered(1, inFlight, ms, nowMs);
  }
  return nowMs;
}

it('lets more go while answers come soon, up to the most', () => {
  const pace = new Pace(OPTIONS);
  answer(pace, 1, () => 10);
  expect(pace.limit).toBe(32);
  answer(pace, 5, () => 10);
  expect(pace.limit).toBe(64);
});

it('settles where answers take as long as they may', () => {
  const pace = new Pace({ ...OPTIONS, start: 64 });
  // The other side needs 10 ms for each request, however many wait there.
  const nowMs = answer(pace, 50, (inFlight) => inFlight * 10);
  expect(pace.limit).toBeGreaterThan(5);
  expect(pace.limit).toBeLessThan(21);
  answer(pace, 50, () => 60_000, nowMs);
  expect(pace.limit).toBe(4);
});

it('halves when it is refused, once in the time that an answer takes', () => {
  const pace = new Pace({ ...OPTIONS, start: 64 });
  answer(pace, 1, () => 50);
  pace.refused(1_000);
  pace.refused(1_001);
  expect(pace.limit).toBe(32);
  pace.refused(2_000);
  expect(pace.limit).toBe(16);
});

it('falls further while answers get later, though all of them began before it fell', () => {
  const pace = new Pace({ ...OPTIONS, start: 64 });
  // At the first late answer the time is over by next to nothing, and so the limit hardly falls.
  pace.answered(1, 1, 1_616, 0);
  expect(pace.limit).toBeGreaterThan(63);
  // Two answers of 900 ms raise the average to 195 ms. A round of so long has not passed yet.
  for (const nowMs of [20, 40]) pace.answered(1, 1, 900, nowMs);
  expect(pace.limit).toBeLessThan(34);
  expect(pace.limit).toBeGreaterThanOrEqual(32);
});

it('does not grow by answers to the few that were in flight', () => {
  const pace = new Pace(OPTIONS);
  for (let i = 0; i < 1_000; i += 1) pace.answered(1, 2, 10, i);
  expect(pace.limit).toBe(16);
});
