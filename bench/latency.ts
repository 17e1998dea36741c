import { quantile } from '../sim/report/quantile.ts';

/** Latencies in milliseconds. */
export interface Latency {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

/** Takes the quantiles of latencies in ascending order, ms. */
export function latencyOf(ascending: readonly number[]): Latency {
  const at = (share: number): number =>
    ascending.length === 0 ? 0 : Math.round(quantile(ascending, share, 'above') * 100) / 100;
  return { p50: at(0.5), p99: at(0.99), p999: at(0.999) };
}
