import { quantile } from '../../sim/report/quantile.ts';

/** The record of an open loop, by the number of the request. Threads can pass it to each other. */
export interface Timings {
  /** When each request fell due, as a time of `sharedNowMs`. */
  readonly dueMs: number[];
  /** How long each took from then, so that a late sender hides no waiting. Failures count too. */
  readonly tookMs: number[];
  /** The reason of each request that was refused or has failed. */
  readonly failures: Map<number, string>;
}

/** Latencies in milliseconds. */
export interface Latency {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns a time that all threads can compare. */
export function sharedNowMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Runs `work`, and returns its result with the time that it took. */
export async function timed<T>(
  work: () => T | Promise<T>,
): Promise<Span & { readonly result: T; readonly ms: number; readonly seconds: number }> {
  const fromMs = sharedNowMs();
  const result = await work();
  const toMs = sharedNowMs();
  return { fromMs, toMs, result, ms: toMs - fromMs, seconds: (toMs - fromMs) / 1_000 };
}

/**
 * Returns the latencies of the requests that fell due within the spans. Taking all that overlap a
 * short span would favour the slow ones, whatever made them slow.
 */
export function tookWithin({ dueMs, tookMs }: Timings, spans: readonly Span[]): number[] {
  return tookMs.filter((_, i) =>
    spans.some(({ fromMs, toMs }) => dueMs[i]! >= fromMs && dueMs[i]! < toMs),
  );
}

/** Takes the quantiles of latencies in any order. They are 0 if there are none. */
export function latencyOf(tookMs: readonly number[]): Latency {
  const ascending = Float64Array.from(tookMs).sort();
  const at = (share: number): number =>
    ascending.length === 0 ? 0 : round(quantile(ascending, share, 'above'));
  return { p50: at(0.5), p99: at(0.99), p999: at(0.999) };
}

export function failuresByReason({ failures }: Timings): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const reason of failures.values()) counts[reason] = (counts[reason] ?? 0) + 1;
  return counts;
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value) / values.length;
}

/** Gives the standard error of the mean of two or more values. */
export function standardError(values: readonly number[]): number {
  const average = mean(values);
  return Math.sqrt(mean(values.map((value) => (value - average) ** 2)) / (values.length - 1));
}

export function round(value: number, decimals = 2): number {
  return Math.round(value * 10 ** decimals) / 10 ** decimals;
}
