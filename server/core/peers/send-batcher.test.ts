import { expect, it } from 'vitest';
import { GATHER_MS_MAX, GATHER_UNANSWERED_MIN as MANY } from '../limits.ts';
import { SendBatcher } from './send-batcher.ts';

it('delays only a busy gateway, for a fraction of the response time, and then sends all', () => {
  const gathering = new SendBatcher();
  const waits = (nowMs: number, unanswered: number, answerMs: number) => {
    gathering.beginIteration();
    return [1, 2].map(() => gathering.mustWait(2, nowMs, unanswered, answerMs));
  };
  expect(waits(0, MANY, 40)).toEqual([false, false]);
  expect(waits(4, MANY, 40)).toEqual([true, true]);
  expect(waits(4, MANY - 1, 40)).toEqual([false, false]);
  expect(waits(5, MANY, 40)).toEqual([false, false]);
  expect(waits(5 + GATHER_MS_MAX, MANY, 5_000)).toEqual([false, false]);
});

it('lets no unit with fast responses starve one with slow responses', () => {
  const gathering = new SendBatcher();
  const slowSent = Array.from({ length: 40 }, (_, nowMs) => {
    gathering.beginIteration();
    return [80, 16].map((answerMs) => gathering.mustWait(2, nowMs, MANY, answerMs))[0];
  }).flatMap((waits, nowMs) => (waits ? [] : [nowMs]));
  expect(slowSent).toEqual([0, 10, 20, 30]);
});
