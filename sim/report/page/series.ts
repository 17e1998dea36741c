import type { RequestLog } from '../../load/request-log.ts';
import { quantile } from '../quantile.ts';
import { erredMs, servedMs } from '../requests.ts';

/**
 * Time series for a run's charts: equal time buckets from `fromMs` on, with one value per bucket.
 */
export interface TimeSeries {
  readonly fromMs: number;
  readonly bucketMs: number;
  /** Requests scheduled per second, by bucket. */
  readonly offered: Float64Array;
  /** Requests served per second, by bucket. */
  readonly served: Float64Array;
  /** Requests retried or given up per second, by bucket. */
  readonly errors: Float64Array;
  /** Time of each bucket's first client error, or Infinity if it has none. */
  readonly firstErrorMs: Float64Array;
  /** Number of requests in flight at the end of each bucket. */
  readonly open: Float64Array;
  /** Median latency of the answers that arrived in each bucket, or NaN if none did. */
  readonly p50Ms: Float64Array;
  /** The p99 latency of the answers that arrived in each bucket, or NaN if none did. */
  readonly p99Ms: Float64Array;
}

/** The round lengths that a chart's time bucket may have. */
const STEPS_MS = [
  ...[5, 10, 20, 50, 100, 200, 500],
  ...[1_000, 2_000, 5_000, 10_000, 30_000, 60_000, 300_000, 3_600_000],
];
/** Maximum number of time buckets in a chart. Each is then about 3 SVG units wide. */
const BUCKETS_MAX = 300;
/** Desired number of requests per time bucket, because a p99 of fewer is noisy. */
const REQUESTS_MIN = 100;
/** Number of time buckets needed to see a shape. It takes precedence over `REQUESTS_MIN`. */
const BUCKETS_MIN = 75;

function bucketMsFor(fromMs: number, toMs: number, perMs: number): number {
  const atLeast = (ms: number) => STEPS_MS.find((step) => step >= ms) ?? STEPS_MS.at(-1)!;
  const lengthMs = toMs - fromMs;
  const wanted = Math.min(REQUESTS_MIN / perMs, lengthMs / BUCKETS_MIN);
  return Math.max(atLeast(lengthMs / BUCKETS_MAX), atLeast(wanted));
}

export function seriesOf(log: RequestLog, fromMs: number, toMs: number): TimeSeries {
  const perMs = log.count / Math.max(1, log.dueMs[log.count - 1] ?? 1);
  const bucketMs = bucketMsFor(fromMs, toMs, perMs);
  const count = Math.max(1, Math.ceil((toMs - fromMs) / bucketMs));
  const column = () => new Float64Array(count);
  const offered = column();
  const served = column();
  const errors = column();
  const firstErrorMs = column().fill(Number.POSITIVE_INFINITY);
  const open = column();
  const p50Ms = column().fill(Number.NaN);
  const p99Ms = column().fill(Number.NaN);
  let openBefore = 0;
  const bucketAt = (ms: number) => Math.floor((ms - fromMs) / bucketMs);
  const countIn = (into: Float64Array, bucket: number, by = 1) => {
    if (bucket >= 0 && bucket < count) into[bucket]! += by;
  };
  for (let row = 0; row < log.count; row++) {
    const due = bucketAt(log.dueMs[row]!);
    const ended = bucketAt(log.answeredMs[row]!);
    countIn(offered, due);
    const errorMs = erredMs(log, row);
    const erred = bucketAt(errorMs);
    countIn(errors, erred);
    if (erred >= 0 && erred < count) firstErrorMs[erred] = Math.min(firstErrorMs[erred]!, errorMs);
    countIn(served, bucketAt(servedMs(log, row)));
    if (due < 0 && !(ended < 0)) openBefore += 1;
    countIn(open, due);
    if (ended >= 0) countIn(open, ended, -1);
  }
  let waiting = openBefore;
  for (let i = 0; i < count; i++) {
    waiting += open[i]!;
    open[i] = waiting;
    for (const rate of [offered, served, errors]) rate[i] = (rate[i]! * 1_000) / bucketMs;
  }
  latenciesOf(log, count, bucketAt).forEach((latencies, bucket) => {
    p50Ms[bucket] = quantile(latencies, 0.5);
    p99Ms[bucket] = quantile(latencies, 0.99);
  });
  return { fromMs, bucketMs, offered, served, errors, firstErrorMs, open, p50Ms, p99Ms };
}

/** Returns, for each time bucket, the sorted latencies of the answers that arrived in it. */
function latenciesOf(
  log: RequestLog,
  count: number,
  bucketAt: (ms: number) => number,
): Float64Array[] {
  const buckets = Array.from({ length: count }, (): number[] => []);
  for (let row = 0; row < log.count; row++) {
    const ms = servedMs(log, row);
    buckets[bucketAt(ms)]?.push(ms - log.dueMs[row]!);
  }
  return buckets.map((latencies) => Float64Array.from(latencies).sort());
}
