import { expect, it } from 'vitest';
import { AdaptiveLimit, STREAM_LIMIT } from './adaptive-limit.ts';

const OPTIONS = { answerMsMax: 100, min: 4, start: 16, max: 64 };

/** Answers everything that is in flight, each time after `tookMs`, for this many rounds. */
function answer(
  pace: AdaptiveLimit,
  rounds: number,
  tookMs: (limit: number) => number,
  fromMs = 0,
): number {
  let nowMs = fromMs;
  for (let i = 0; i < rounds; i += 1) {
    const inFlight = Math.floor(pace.limit);
    const ms = tookMs(inFlight);
    nowMs += ms;
    for (let k = 0; k < inFlight; k += 1) pace.answered(1, inFlight, ms, nowMs);
  }
  return nowMs;
}

it('raises the limit while responses are fast, up to the maximum', () => {
  const pace = new AdaptiveLimit(OPTIONS);
  answer(pace, 1, () => 10);
  expect(pace.limit).toBe(32);
  answer(pace, 5, () => 10);
  expect(pace.limit).toBe(64);
});

it('settles where responses take the target latency', () => {
  const pace = new AdaptiveLimit({ ...OPTIONS, start: 64 });
  // The other side needs 10 ms for each request, however many wait there.
  const nowMs = answer(pace, 50, (inFlight) => inFlight * 10);
  expect(pace.limit).toBeGreaterThan(5);
  expect(pace.limit).toBeLessThan(21);
  answer(pace, 50, () => 60_000, nowMs);
  expect(pace.limit).toBe(4);
});

it('halves the limit on a refusal, at most once per round trip', () => {
  const pace = new AdaptiveLimit({ ...OPTIONS, start: 64 });
  answer(pace, 1, () => 50);
  pace.refused(1_000);
  pace.refused(1_001);
  expect(pace.limit).toBe(32);
  pace.refused(2_000);
  expect(pace.limit).toBe(16);
});

it('falls further while answers get later, though all of them began before it fell', () => {
  const pace = new AdaptiveLimit({ ...OPTIONS, start: 64 });
  // At the first late answer the time is over by next to nothing, and so the limit hardly falls.
  pace.answered(1, 1, 1_616, 0);
  expect(pace.limit).toBeGreaterThan(63);
  // Two answers of 900 ms raise the average to 195 ms. A round of so long has not passed yet.
  for (const nowMs of [20, 40]) pace.answered(1, 1, 900, nowMs);
  expect(pace.limit).toBeLessThan(34);
  expect(pace.limit).toBeGreaterThanOrEqual(32);
});

it('does not grow while little of the limit is used', () => {
  const pace = new AdaptiveLimit(OPTIONS);
  for (let i = 0; i < 1_000; i += 1) pace.answered(1, 2, 10, i);
  expect(pace.limit).toBe(16);
});

/** Sends for five seconds as much as the limit allows, and returns the time of each answer. */
function stream(answeredAt: (sentMs: number, index: number) => number): number[] {
  const pace = new AdaptiveLimit({ ...STREAM_LIMIT, max: 8_192 });
  const times: number[] = [];
  let inFlight: { sentMs: number; atMs: number }[] = [];
  let sent = 0;
  for (let nowMs = 0; nowMs < 5_000; nowMs += 10) {
    for (const { sentMs } of inFlight.filter(({ atMs }) => atMs <= nowMs)) {
      pace.answered(1, inFlight.length, nowMs - sentMs, nowMs);
      times.push(nowMs - sentMs);
    }
    inFlight = inFlight.filter(({ atMs }) => atMs > nowMs);
    // The callers ask 5,000 times a second.
    for (let i = 0; i < 50 && inFlight.length < pace.limit; i += 1)
      inFlight.push({ sentMs: nowMs, atMs: answeredAt(nowMs, sent++) });
  }
  return times;
}

it('keeps a stream from sending far more at the start of a surge than is answered in time', () => {
  // The server answers 1,667 times a second, in order, so the first window alone takes 614 ms.
  const times = stream((_, index) => 0.6 * (index + 1));
  expect(times.length).toBeGreaterThan(8_000);
  expect(Math.max(...times)).toBeLessThan(800);
});

it('lets a stream reach the rate of its callers over a long distance', () => {
  const times = stream((sentMs) => sentMs + 300);
  expect(times.length).toBeGreaterThan(0.9 * 5_000 * 4.7);
});

it.each([10, 150])('lets a stream go on beside a stalled unit, %d ms away', (ms) => {
  const times = stream((sentMs, index) => (index % 4 === 0 ? Infinity : sentMs + ms));
  expect(times.length).toBeGreaterThan(0.95 * 3_750 * 5);
});

it('allows for answers that take twice as long, although a burst of them took equally long', () => {
  const pace = new AdaptiveLimit({ ...STREAM_LIMIT, max: 8_192 });
  for (let i = 0; i < 1_000; i += 1) pace.answered(1, 1_000, 400, 400);
  expect(pace.answerMsLikely).toBeCloseTo(800);
});
