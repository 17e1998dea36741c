import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { RefusedError } from '../accounts.ts';
import { closedLoop, sendAtRate, sendDuring } from './loops.ts';
import { inRounds } from './rounds.ts';
import { failuresByReason, latencyOf, tookWithin } from './timings.ts';

it('a closed loop keeps its requests in flight, and counts all answers', async () => {
  let [sent, inFlight] = [0, 0];
  const seen: number[] = [];
  const send = async () => {
    sent += 1;
    inFlight += 1;
    seen.push(inFlight);
    await nextTurn();
    inFlight -= 1;
    return 10;
  };
  const { answered } = await closedLoop(3, () => sent === 6, send);
  expect([answered, seen]).toEqual([60, [1, 2, 3, 3, 3, 3]]);
});

it('a closed loop ends for all callers with the first failure', async () => {
  let sent = 0;
  const send = async (caller: number) => {
    sent += 1;
    if (caller === 0) throw new Error('lost');
    return nextTurn(1);
  };
  await expect(closedLoop(2, () => sent === 100, send)).rejects.toThrow('lost');
  await nextTurn();
  await nextTurn();
  expect(sent).toBe(2);
});

it('an open loop sends without waiting for answers, and records failures if asked to', async () => {
  const lastSent = Promise.withResolvers<void>();
  const rate = { perSecond: 1_000, seconds: 0.004, recordsFailures: true };
  const timings = await sendAtRate(rate, async (number) => {
    if (number === 3) lastSent.resolve();
    await lastSent.promise;
    if (number % 2 === 1) throw new RefusedError('exceeds_credits');
  });
  expect(timings.dueMs.map((dueMs) => Math.round(dueMs - timings.dueMs[0]!))).toEqual([0, 1, 2, 3]);
  expect(timings.tookMs.filter(Number.isFinite)).toHaveLength(4);
  expect([...timings.failures.keys()].sort((a, b) => a - b)).toEqual([1, 3]);
  expect(failuresByReason(timings)).toEqual({ exceeds_credits: 2 });
});

it('an open loop without an end throws the first failure', async () => {
  const sending = sendAtRate({ perSecond: 1_000 }, () => Promise.reject(new Error('lost')));
  await expect(sending).rejects.toThrow('lost');
});

it('an open loop beside work ends with the work', async () => {
  const send = () => nextTurn();
  const oncePerHour = 1 / 3_600;
  const [result, { tookMs }] = await sendDuring(oncePerHour, send, () => nextTurn('done'));
  expect([result, tookMs.length]).toEqual(['done', 1]);
});

it('a request counts for the span in which it fell due', () => {
  const timings = { dueMs: [9, 10, 19, 20], tookMs: [5, 100, 20, 1], failures: new Map() };
  const within = tookWithin(timings, [{ fromMs: 10, toMs: 20 }]);
  expect(within).toEqual([100, 20]);
  expect(latencyOf(within)).toEqual({ p50: 100, p99: 100, p999: 100 });
});

it.each([
  [false, { a: [1, 3, 5], b: [2, 4, 6] }],
  [true, { a: [1, 4, 5], b: [2, 3, 6] }],
])('cases are interleaved, alternating: %s', async (alternates, expected) => {
  let turn = 0;
  const next = () => Promise.resolve(++turn);
  const options = { rounds: 3, alternates, progress: () => {} };
  expect(await inRounds(options, { a: next, b: next })).toEqual(expected);
});
