import { isSmallClient } from '../load/clients.ts';
import type { RequestLog } from '../load/request-log.ts';
import type { RunRecord } from '../run/record.ts';
import { sum } from '../sum.ts';
import { calmOf, latenciesBefore } from './calm.ts';
import { quantile } from './quantile.ts';
import { servedMs } from './requests.ts';
import { msUp, shareDown } from './round.ts';

const SECOND_MS = 1_000;
/**
 * Number of seconds over which peak throughput is averaged, because work done in one second may be
 * answered in the next.
 */
const PEAK_SECONDS = 5;
/** Time at the start of a surge that servers and clients get to adapt their admission control. */
const ADAPT_MS = 2_000;
/** A request counts as slow if its latency exceeds this multiple of the p99 before the surge. */
const SLOW_FACTOR = 2;
/** Fraction of slow requests that always counts as normal. */
const SLOW_SHARE = 0.01;

/** How well the servers coped with a temporary overload (surge). */
export interface SurgeMetrics {
  /** Mean throughput during the surge, as a fraction of that in the run's best 5 s. */
  readonly goodput: number;
  /**
   * The p99 latency of the clients that didn't take part in the surge, from 2 s into it. Null if
   * over 1 % of their requests were never served.
   */
  readonly smallP99Ms: number | null;
  /**
   * Time from the end of the surge until latency was normal. Null if that didn't happen during the
   * load.
   */
  readonly calmAfterMs: number | null;
}

/** Measures a run's temporary overload (surge). Returns null if the plan has none. */
export function surgeOf(record: RunRecord): SurgeMetrics | null {
  const { requests: log, loadEndedMs, plan } = record;
  const { surge } = plan.load;
  if (surge === undefined) return null;
  const [fromMs, toMs] = [surge.from * loadEndedMs, surge.to * loadEndedMs];
  const mean = (servedIn(log, fromMs, toMs) * SECOND_MS) / (toMs - fromMs);
  const slowMs = SLOW_FACTOR * quantile(latenciesBefore(log, fromMs), 0.99);
  const slowDueMs = (row: number) => {
    const dueMs = log.dueMs[row]!;
    return servedMs(log, row) - dueMs > slowMs ? dueMs : Number.POSITIVE_INFINITY;
  };
  const calmMs = calmOf(record, fromMs, slowDueMs, SLOW_SHARE).calmMs(toMs);
  return {
    goodput: shareDown(mean, Math.max(mean, peakOf(log, loadEndedMs))),
    smallP99Ms: msUp(quantile(ofSmallClients(log, fromMs + ADAPT_MS, toMs), 0.99)),
    calmAfterMs: calmMs === null ? null : msUp(calmMs - toMs),
  };
}

function servedIn(log: RequestLog, fromMs: number, toMs: number): number {
  let served = 0;
  for (let row = 0; row < log.count; row++) {
    const ms = servedMs(log, row);
    if (ms >= fromMs && ms < toMs) served += 1;
  }
  return served;
}

/** Returns the run's highest throughput over any 5 s, in requests per second. */
function peakOf(log: RequestLog, loadEndedMs: number): number {
  const seconds = new Uint32Array(Math.max(1, Math.floor(loadEndedMs / SECOND_MS)));
  for (let row = 0; row < log.count; row++) {
    const second = Math.floor(servedMs(log, row) / SECOND_MS);
    if (second < seconds.length) seconds[second]! += 1;
  }
  const sums = seconds.map((_, i) => sum(seconds.subarray(i, i + PEAK_SECONDS)));
  return Math.max(...sums) / PEAK_SECONDS;
}

/**
 * Returns the sorted latencies of the non-surging clients' requests scheduled in [fromMs, toMs).
 */
function ofSmallClients(log: RequestLog, fromMs: number, toMs: number): Float64Array {
  const latencies: number[] = [];
  for (let row = 0; row < log.count; row++) {
    const dueMs = log.dueMs[row]!;
    if (dueMs < fromMs || dueMs >= toMs || !isSmallClient(log.client[row]!)) continue;
    latencies.push(servedMs(log, row) - dueMs);
  }
  return Float64Array.from(latencies).sort();
}
