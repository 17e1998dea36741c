import { expect, it } from 'vitest';
import { CLIENTS } from '../load/clients.ts';
import { surgeOf } from './surge.ts';
import { PLAN, recordOf, steady, type TestRequest } from './testing/records.ts';

const LOAD_MS = 20_000;
const SMALL = CLIENTS - 1;

/** Measures a run of 50 requests per second, with `rows` as a surge from 8 to 16 s. */
function surge(rows: readonly TestRequest[]) {
  const load = { ...PLAN.load, surge: { perSecond: 100, from: 0.4, to: 0.8 } };
  const plan = { ...PLAN, durationMs: LOAD_MS, load };
  const usual = steady(1, 0, LOAD_MS, 20, 5);
  return surgeOf(recordOf([...usual, ...rows], { plan, loadEndedMs: LOAD_MS }));
}

it('a surge that is answered in time is all goodput', () => {
  expect(surge(steady(1, 8_000, 16_000, 10, 5))).toEqual({
    goodput: 1,
    smallP99Ms: null,
    calmAfterMs: 0,
  });
});

it('shows a drop in throughput during the surge', () => {
  const collapsed = steady(1, 10_000, 16_000, 10, 5).map((row) => ({ ...row, done: null }));
  const found = surge([...steady(1, 8_000, 10_000, 2, 5), ...collapsed]);
  // There are 50 a second all the time and 500 more in the first two, so the best five seconds have
  // 1,250.
  expect(found!.goodput).toBeCloseTo((50 + 125) / 250, 2);
});

it('measures small clients after the time to adapt, and the time until latency is normal', () => {
  const small = (fromMs: number, toMs: number, ms: number) =>
    steady(1, fromMs, toMs, 100, ms).map((row) => ({ ...row, client: SMALL }));
  const lingering = steady(1, 16_000, 17_000, 10, 500);
  const found = surge([
    ...small(8_000, 10_000, 3_000),
    ...small(10_000, 16_000, 300),
    ...lingering,
  ]);
  expect(found).toMatchObject({ smallP99Ms: 300, calmAfterMs: 1_000 });
});

it('is null if no surge was planned', () => {
  expect(surgeOf(recordOf(steady(1, 0, 4_000, 20, 5)))).toBe(null);
});
