import type { RequestLog } from '../load/request-log.ts';
import type { RunRecord } from '../run/record.ts';
import { servedMs } from './requests.ts';
import { WINDOW_MS } from './windows.ts';

/**
 * Finds the seconds of a run in which errors or slow answers exceeded their normal level. A second
 * is a sliding window that moves in steps of 100 ms.
 */
export interface CalmFinder {
  /**
   * Returns the start of the first abnormal second between `fromMs` and `toMs`, or null if there is
   * none.
   */
  disturbedMs(fromMs: number, toMs: number): number | null;
  /** Returns the start of the first normal second from `fromMs` on, or null if there is none. */
  calmMs(fromMs: number): number | null;
}

const WINDOWS_PER_SECOND = 1_000 / WINDOW_MS;

/**
 * Classifies each second of a run as normal (calm) or disturbed. `badMs` returns when a request
 * went wrong, or Infinity if it didn't. A second is calm if its ratio of bad to scheduled requests
 * is at most `shareMin`, or no worse than in any second before `beforeMs`. A second without
 * requests is neither.
 */
export function calmOf(
  record: RunRecord,
  beforeMs: number,
  badMs: (row: number) => number,
  shareMin: number,
): CalmFinder {
  const shares = sharesOf(record, badMs);
  const whole = Math.floor(beforeMs / WINDOW_MS) - WINDOWS_PER_SECOND + 1;
  const before = shares.slice(0, Math.max(0, whole)).filter((share) => !Number.isNaN(share));
  const shareMax = before.reduce((a, b) => Math.max(a, b), shareMin);
  const find = (from: number, toMs: number, is: (share: number) => boolean): number | null => {
    const end = Math.min(shares.length, Math.ceil(toMs / WINDOW_MS));
    for (let second = from; second < end; second++) {
      if (is(shares[second]!)) return second * WINDOW_MS;
    }
    return null;
  };
  return {
    disturbedMs: (fromMs, toMs) =>
      find(Math.floor(fromMs / WINDOW_MS), toMs, (share) => share > shareMax),
    calmMs: (fromMs) =>
      find(Math.ceil(fromMs / WINDOW_MS), Number.POSITIVE_INFINITY, (share) => share <= shareMax),
  };
}

/**
 * Returns the ratio of bad to scheduled requests for each sliding second, or NaN if it had no
 * requests.
 */
function sharesOf({ requests: log, loadEndedMs }: RunRecord, badMs: (row: number) => number) {
  const windows = Math.floor(loadEndedMs / WINDOW_MS);
  const total = new Uint32Array(windows);
  const bad = new Uint32Array(windows);
  for (let row = 0; row < log.count; row++) {
    const due = Math.floor(log.dueMs[row]! / WINDOW_MS);
    if (due < windows) total[due]! += 1;
    const seen = Math.floor(badMs(row) / WINDOW_MS);
    if (seen < windows) bad[seen]! += 1;
  }
  const shares = new Float64Array(Math.max(0, windows - WINDOWS_PER_SECOND + 1));
  return shares.map((_, i) => sum(bad, i) / (sum(total, i) || Number.NaN));
}

function sum(windows: Uint32Array, from: number): number {
  let total = 0;
  for (let i = from; i < from + WINDOWS_PER_SECOND; i++) total += windows[i]!;
  return total;
}

/**
 * Returns the sorted latencies of the requests that were scheduled before `beforeMs`. A request
 * that was never served has Infinity.
 */
export function latenciesBefore(log: RequestLog, beforeMs: number): Float64Array {
  const latencies: number[] = [];
  for (let row = 0; row < log.count && log.dueMs[row]! < beforeMs; row++) {
    latencies.push(servedMs(log, row) - log.dueMs[row]!);
  }
  return Float64Array.from(latencies).sort();
}
