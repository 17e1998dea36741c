import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FLIGHTS_KEPT_MAX, RETRY_AWAITED_MS } from './limits.ts';
import { SingleFlight } from './single-flight.ts';

let tries: SingleFlight;
let begun: (PromiseWithResolvers<string> & { ended: AbortSignal })[];

beforeEach(() => {
  vi.useFakeTimers();
  [tries, begun] = [new SingleFlight(), []];
});
afterEach(() => void vi.useRealTimers());

function ask(what: unknown) {
  const leaving = new AbortController();
  const answer = tries.join(what, leaving.signal, (ended) => {
    begun.push({ ...Promise.withResolvers<string>(), ended });
    return begun.at(-1)!.promise;
  });
  return { answer: answer.catch(String), leave: () => leaving.abort('left') };
}

it('finishes work that outlasts every single attempt, and caches no result', async () => {
  for (let i = 0; i < 5; i += 1) {
    ask('a').leave();
    vi.advanceTimersByTime(RETRY_AWAITED_MS - 1);
  }
  const [last, impatient] = [ask('a'), ask('a')];
  impatient.leave();
  vi.advanceTimersByTime(2 * RETRY_AWAITED_MS);
  expect(begun.map(({ ended }) => ended.aborted)).toEqual([false]);
  begun[0]!.resolve('done');
  expect([await last.answer, await impatient.answer]).toEqual(['done', 'left']);
  const later = ask('a');
  begun[1]!.reject('refused');
  expect(await later.answer).toBe('refused');
});

it('aborts work that no retry joins, and at once if too much is in progress', () => {
  for (let i = 0; i <= FLIGHTS_KEPT_MAX; i += 1) ask(i).leave();
  expect(begun.findIndex(({ ended }) => ended.aborted)).toBe(FLIGHTS_KEPT_MAX);
  vi.advanceTimersByTime(RETRY_AWAITED_MS);
  expect(begun.every(({ ended }) => ended.aborted)).toBe(true);
  ask(0);
  expect(begun.at(-1)!.ended.aborted).toBe(false);
});
