// Load generators that work with any kind of request: a closed loop, which finds the maximum
// throughput, and an open loop at a fixed rate, which finds latencies.

import { BankError } from '../../bank/index.ts';
import { ClientError } from '../../client/index.ts';
import { RefusedError } from '../accounts.ts';
import { openLoop } from './open-loop.ts';
import type { Timings } from './timings.ts';

export interface Throughput {
  /** Number of transfers that were booked. */
  readonly answered: number;
  /** Time from the start of the loop until the last response. */
  readonly seconds: number;
  readonly perSecond: number;
}

/**
 * Closed-loop load: each of `inFlight` callers sends its next request as soon as the last one is
 * answered, until `isOver` or the first failure. `send` returns the number of transfers that its
 * request booked.
 */
export async function closedLoop(
  inFlight: number,
  isOver: () => boolean,
  send: (caller: number) => Promise<number>,
): Promise<Throughput> {
  const startMs = performance.now();
  let answered = 0;
  let hasFailed = false;
  const call = async (caller: number): Promise<void> => {
    while (!hasFailed && !isOver()) {
      const count = await send(caller);
      answered += count; // `answered += await …` would lose other callers' updates.
    }
  };
  try {
    await Promise.all(Array.from({ length: inFlight }, (_, caller) => call(caller)));
  } catch (error) {
    hasFailed = true;
    throw error;
  }
  const seconds = (performance.now() - startMs) / 1_000;
  return { answered, seconds, perSecond: answered / seconds };
}

/** Returns a predicate that becomes true `seconds` from now, for ending a closed loop. */
export function afterSeconds(seconds: number): () => boolean {
  const endMs = performance.now() + seconds * 1_000;
  return () => performance.now() >= endMs;
}

export interface RateOptions {
  readonly perSecond: number;
  /** Duration of the loop. If absent, the loop runs until `signal` is aborted. */
  readonly seconds?: number;
  readonly signal?: AbortSignal;
  /**
   * Whether failed requests are recorded while the loop continues. By default the first failure is
   * thrown.
   */
  readonly recordsFailures?: boolean;
}

/**
 * Sends one request of an open loop. `number` counts from 0, and `dueMs` is its scheduled send time
 * by `performance.now()`.
 */
export type SendRequest = (number: number, dueMs: number) => Promise<unknown>;

/**
 * Open-loop load: sends each request at its scheduled time, however many are unanswered. Then waits
 * for all responses, and returns their timings.
 */
export async function sendAtRate(rate: RateOptions, send: SendRequest): Promise<Timings> {
  const { perSecond, seconds = Number.POSITIVE_INFINITY, recordsFailures } = rate;
  const timings: Timings = { dueMs: [], tookMs: [], failures: new Map() };
  const failing = new AbortController();
  const signal = AbortSignal.any([failing.signal, ...(rate.signal ? [rate.signal] : [])]);
  const unanswered = new Set<Promise<void>>();
  const { timeOrigin } = performance;
  const timeOne = async (number: number, dueMs: number): Promise<void> => {
    try {
      await send(number, dueMs);
    } catch (error) {
      if (!recordsFailures) throw error;
      timings.failures.set(number, failureLabel(error));
    }
    timings.tookMs[number] = performance.now() - dueMs;
  };
  await openLoop(perSecond, { count: Math.floor(perSecond * seconds), signal }, (number, dueMs) => {
    timings.dueMs.push(timeOrigin + dueMs);
    timings.tookMs.push(Number.NaN);
    const answer = timeOne(number, dueMs);
    unanswered.add(answer);
    // A failed request stays in the set, so that the wait below throws its error.
    answer.then(
      () => unanswered.delete(answer),
      () => failing.abort(),
    );
  });
  await Promise.all(unanswered);
  return timings;
}

/**
 * Sends `perSecond` requests per second while `work` runs. Returns the result of `work` and the
 * requests' timings.
 */
export async function sendDuring<T>(
  perSecond: number,
  send: SendRequest,
  work: () => Promise<T>,
): Promise<[T, Timings]> {
  const over = new AbortController();
  const sending = sendAtRate({ perSecond, signal: over.signal }, send);
  return Promise.all([work().finally(() => over.abort()), sending]);
}

/** Returns the label under which reports count a failure: the error's code, or else its text. */
export function failureLabel(error: unknown): string {
  const hasCode =
    error instanceof RefusedError || error instanceof ClientError || error instanceof BankError;
  return hasCode ? error.code : String(error);
}
