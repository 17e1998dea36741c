// The load runner. Every bench that loads a cluster is put together from the files of this folder:
//
// - loops.ts sends requests: in a closed loop, which finds the highest rate, or in an open loop at a
//   given rate, which finds latencies. The loops do not know what a request is.
// - load.ts is the usual request, random transfers, on those loops.
// - thread.ts runs an open loop in a thread of its own.
// - turns.ts lets the cases of a comparison take turns.
// - timings.ts turns the record of an open loop into figures.

import { BankError } from '../../bank/index.ts';
import { ClientError } from '../../client/index.ts';
import { RefusedError } from '../accounts.ts';
import { openLoop } from './open-loop.ts';
import type { Timings } from './timings.ts';

export interface Throughput {
  /** The number of transfers that were booked. */
  readonly answered: number;
  /** The time until the last answer. */
  readonly seconds: number;
  readonly perSecond: number;
}

/**
 * Lets each of `inFlight` callers follow every answer with its next request, until `isOver` or the
 * first failure. `send` returns the number of transfers that its request has booked.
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
      answered += count; // The sum must not be read before the await, for others count meanwhile.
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

/** Makes the condition that ends a closed loop so many seconds from now. */
export function afterSeconds(seconds: number): () => boolean {
  const endMs = performance.now() + seconds * 1_000;
  return () => performance.now() >= endMs;
}

export interface Rate {
  readonly perSecond: number;
  /** The loop ends after this time, or when the signal is aborted. */
  readonly seconds?: number;
  readonly signal?: AbortSignal;
  /** Failures are recorded, and the loop goes on. By default it throws the first one. */
  readonly recordsFailures?: boolean;
}

/** Requests are numbered from 0. `dueMs` is a time of `performance.now()`. */
export type Send = (number: number, dueMs: number) => Promise<unknown>;

/** Sends each request when it falls due, whatever is unanswered, and waits for all answers. */
export async function sendAtRate(rate: Rate, send: Send): Promise<Timings> {
  const { perSecond, seconds = Number.POSITIVE_INFINITY, recordsFailures } = rate;
  const timings: Timings = { dueMs: [], tookMs: [], failures: new Map() };
  const failing = new AbortController();
  const signal = AbortSignal.any([failing.signal, ...(rate.signal ? [rate.signal] : [])]);
  const unanswered = new Set<Promise<void>>();
  const { timeOrigin } = performance;
  const ask = async (number: number, dueMs: number): Promise<void> => {
    try {
      await send(number, dueMs);
    } catch (error) {
      if (!recordsFailures) throw error;
      timings.failures.set(number, reasonOf(error));
    }
    timings.tookMs[number] = performance.now() - dueMs;
  };
  await openLoop(perSecond, { count: Math.floor(perSecond * seconds), signal }, (number, dueMs) => {
    timings.dueMs.push(timeOrigin + dueMs);
    timings.tookMs.push(Number.NaN);
    const answer = ask(number, dueMs);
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

/** Sends requests at a rate for as long as `work` takes. */
export async function sendDuring<T>(
  perSecond: number,
  send: Send,
  work: () => Promise<T>,
): Promise<[T, Timings]> {
  const over = new AbortController();
  const sending = sendAtRate({ perSecond, signal: over.signal }, send);
  return Promise.all([work().finally(() => over.abort()), sending]);
}

/** Returns the code under which a report counts a failure. */
export function reasonOf(error: unknown): string {
  const hasCode =
    error instanceof RefusedError || error instanceof ClientError || error instanceof BankError;
  return hasCode ? error.code : String(error);
}
