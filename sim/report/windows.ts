import type { RequestLog } from '../load/request-log.ts';
import { servedMs } from './requests.ts';

/** Length of the time windows in which availability is counted, separately for each unit. */
export const WINDOW_MS = 100;

/**
 * Availability counts by 100 ms window: how many units were in use (`counted`), and how many of
 * those had no success (`failed`).
 */
export interface WindowCounts {
  readonly counted: Uint16Array;
  readonly failed: Uint16Array;
  /**
   * Failed units per window, weighted. Each unit weighs 1, except in a cluster with spare units,
   * where its weight is its number of requests divided by the average.
   */
  readonly weighted: Float64Array;
}

/**
 * Counts the units that were in use, and that failed, in each 100 ms window.
 * - A unit is in use if one of its requests was scheduled, waiting or answered in the window.
 * - It fails if it answered nothing while a request that took over 100 ms was waiting. Without that
 *   threshold, a request just before the end of a window could fail it at low rates.
 * - A spare (nearly empty) unit has so few requests that each would decide a window, so it counts
 *   only in `weighted`.
 */
export function countWindows(
  log: RequestLog,
  byUnit: readonly Uint32Array[],
  loadEndedMs: number,
  spareUnits: number,
): WindowCounts {
  const windows = Math.ceil(loadEndedMs / WINDOW_MS);
  const counted = new Uint16Array(windows);
  const failed = new Uint16Array(windows);
  const weighted = new Float64Array(windows);
  // Entry 0 belongs to no unit.
  const rowsEach = byUnit.reduce((sum, rows) => sum + rows.length, 0) / (byUnit.length - 1);
  const hasRequests = new Uint8Array(windows);
  const answered = new Uint8Array(windows);
  // Difference array: the change in the number of slow requests waiting, at each window.
  const late = new Int32Array(windows + 1);
  for (const [unit, rows] of byUnit.entries()) {
    const counts = unit < byUnit.length - spareUnits ? 1 : 0;
    hasRequests.fill(0);
    answered.fill(0);
    late.fill(0);
    for (const row of rows) {
      const dueMs = log.dueMs[row]!;
      const doneMs = servedMs(log, row);
      const first = Math.floor(dueMs / WINDOW_MS);
      if (first >= windows) continue;
      hasRequests[first] = 1;
      const last = Math.floor(doneMs / WINDOW_MS);
      if (last < windows) answered[last] = 1;
      if (doneMs - dueMs <= WINDOW_MS) continue;
      late[first]! += 1;
      late[Math.min(windows, waitsUntil(log, row, last) + 1)]! -= 1;
    }
    let waiting = 0;
    for (let window = 0; window < windows; window++) {
      waiting += late[window]!;
      if (waiting === 0 && hasRequests[window] === 0 && answered[window] === 0) continue;
      counted[window]! += counts;
      if (waiting === 0 || answered[window] === 1) continue;
      failed[window]! += counts;
      weighted[window]! += spareUnits === 0 ? 1 : rows.length / rowsEach;
    }
  }
  return { counted, failed, weighted };
}

/**
 * Returns the last window in which a request waited: that of its success (`served`) or of its
 * client's giving up, else Infinity.
 */
function waitsUntil(log: RequestLog, row: number, served: number): number {
  if (Number.isFinite(served)) return served;
  const gaveUpMs = log.answeredMs[row]!;
  return Number.isNaN(gaveUpMs) ? Number.POSITIVE_INFINITY : Math.floor(gaveUpMs / WINDOW_MS);
}

/**
 * Sums per-window values from the window that contains `fromMs` up to, but excluding, the one that
 * contains `toMs`.
 */
export function sumWindows(of: ArrayLike<number>, fromMs: number, toMs: number): number {
  const from = Math.max(0, Math.floor(fromMs / WINDOW_MS));
  const to = Math.min(of.length, Math.floor(toMs / WINDOW_MS));
  let sum = 0;
  for (let window = from; window < to; window++) sum += of[window]!;
  return sum;
}
