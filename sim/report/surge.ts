import { isSmall } from '../load/clients.ts';
import type { RequestLog } from '../load/request-log.ts';
import type { RunRecord } from '../run/record.ts';
import { calmOf, latenciesBefore } from './calm.ts';
import { quantile } from './quantile.ts';
import { servedMs } from './requests.ts';
import { msUp, shareDown } from './round.ts';

const SECOND_MS = 1_000;
/**
 * The peak is that of so many seconds, since answers may come late in one second that were worked
 * for in another.
 */
const PEAK_SECONDS = 5;
/** Servers and clients may learn for so long how much is too much. */
const LEARNT_MS = 2_000;
/** At most 1 % of requests may take longer than twice the p99 from before, as for T6. */
const SLOW_TIMES = 2;
const SLOW_SHARE = 0.01;

/** Clients had this of the servers while these were asked for more than usual. */
export interface SurgeMetrics {
  /** The mean of answers a second is told in shares of the best five seconds of the run. */
  readonly goodput: number;
  /**
   * The p99 is that of clients that asked for no more than usual, after the surge's first two
   * seconds. Null means that over 1 % of their requests were not served.
   */
  readonly smallP99Ms: number | null;
  /**
   * Answers were as fast as before so long after the surge. Null means that they were not while the
   * load lasted.
   */
  readonly calmAfterMs: number | null;
}

/** Null means that there was no surge. */
export function surgeOf(record: RunRecord): SurgeMetrics | null {
  const { requests: log, loadEndedMs, plan } = record;
  const { surge } = plan.load;
  if (surge === undefined) return null;
  const [fromMs, toMs] = [surge.from * loadEndedMs, surge.to * loadEndedMs];
  const mean = (servedIn(log, fromMs, toMs) * SECOND_MS) / (toMs - fromMs);
  const slowMs = SLOW_TIMES * quantile(latenciesBefore(log, fromMs), 0.99);
  const slowDueMs = (row: number) => {
    const dueMs = log.dueMs[row]!;
    return servedMs(log, row) - dueMs > slowMs ? dueMs : Number.POSITIVE_INFINITY;
  };
  const calmMs = calmOf(record, fromMs, slowDueMs, SLOW_SHARE).calmMs(toMs);
  return {
    goodput: shareDown(mean, Math.max(mean, peakOf(log, loadEndedMs))),
    smallP99Ms: msUp(quantile(ofSmallClients(log, fromMs + LEARNT_MS, toMs), 0.99)),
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

/** The peak is that of answers a second. */
function peakOf(log: RequestLog, loadEndedMs: number): number {
  const seconds = new Uint32Array(Math.max(1, Math.floor(loadEndedMs / SECOND_MS)));
  for (let row = 0; row < log.count; row++) {
    const second = Math.floor(servedMs(log, row) / SECOND_MS);
    if (second < seconds.length) seconds[second]! += 1;
  }
  const sums = seconds.map((_, i) =>
    seconds.subarray(i, i + PEAK_SECONDS).reduce((sum, served) => sum + served, 0),
  );
  return Math.max(...sums) / PEAK_SECONDS;
}

/** Latencies of what fell due in that time ascend. */
function ofSmallClients(log: RequestLog, fromMs: number, toMs: number): Float64Array {
  const latencies: number[] = [];
  for (let row = 0; row < log.count; row++) {
    const dueMs = log.dueMs[row]!;
    if (dueMs < fromMs || dueMs >= toMs || !isSmall(log.client[row]!)) continue;
    latencies.push(servedMs(log, row) - dueMs);
  }
  return Float64Array.from(latencies).sort();
}
