import { quantile } from '../../sim/report/quantile.ts';

/**
 * Raw results of an open-loop load, indexed by request number. Plain data, so it can be posted
 * between threads.
 */
export interface Timings {
  /** Scheduled send time of each request, on the clock of `sharedNowMs`. */
  readonly dueMs: number[];
  /**
   * Latency of each request, failed ones included. It counts from the scheduled send time, to avoid
   * coordinated omission.
   */
  readonly tookMs: number[];
  /** Error code or text of each refused or failed request, by request number. */
  readonly failures: Map<number, string>;
}

/** Latency percentiles in ms. */
export interface Latency {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

export interface TimeSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns a high-resolution time in ms since 1970, which is comparable across threads. */
export function sharedNowMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Runs `work`, and returns its result with its start, end and duration. */
export async function timed<T>(
  work: () => T | Promise<T>,
): Promise<TimeSpan & { readonly result: T; readonly ms: number; readonly seconds: number }> {
  const fromMs = sharedNowMs();
  const result = await work();
  const toMs = sharedNowMs();
  return { fromMs, toMs, result, ms: toMs - fromMs, seconds: (toMs - fromMs) / 1_000 };
}

/**
 * Returns the latencies of the requests whose scheduled send time is within one of `spans`. Taking
 * all that overlap a short span would bias the sample towards slow requests.
 */
export function tookWithin({ dueMs, tookMs }: Timings, spans: readonly TimeSpan[]): number[] {
  return tookMs.filter((_, i) =>
    spans.some(({ fromMs, toMs }) => dueMs[i]! >= fromMs && dueMs[i]! < toMs),
  );
}

/** Returns the percentiles of unsorted latencies. They are 0 for an empty list. */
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

export function round(value: number, decimals = 2): number {
  return Math.round(value * 10 ** decimals) / 10 ** decimals;
}

/** The mean of several measurements, with its standard error. */
export interface Estimate {
  readonly mean: number;
  readonly standard_error: number;
}

/** Returns the mean of 2 or more values and its standard error, both rounded to `decimals`. */
export function estimateOf(values: readonly number[], decimals: number): Estimate {
  const average = mean(values);
  const error = Math.sqrt(
    mean(values.map((value) => (value - average) ** 2)) / (values.length - 1),
  );
  return { mean: round(average, decimals), standard_error: round(error, decimals) };
}
