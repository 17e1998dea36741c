import type { RequestLog } from '../load/request-log.ts';
import { servedMs } from './requests.ts';

/** Availability is counted in (unit, window) pairs. */
export const WINDOW_MS = 100;

/** Each window of the load has pairs that count, and those without a success. */
export interface Pairs {
  readonly counted: Uint16Array;
  readonly failed: Uint16Array;
  /** The failed ones by weight: an average unit has 1, and uneven units weigh by their requests. */
  readonly weighted: Float64Array;
}

/**
 * A pair counts when a request of its unit fell due in its window or waited in it: where nobody
 * asks, nothing is shown. It has failed if none was answered in it. At low rates a request may fall
 * due just before the window ends, be answered at once, and yet leave no success in it: so no pair
 * fails in which all that waited were answered within a window's length of their due time.
 * A spare unit has so few requests that each would decide a window, so its pairs only have a weight.
 */
export function pairsOf(
  log: RequestLog,
  byUnit: readonly Uint32Array[],
  loadEndedMs: number,
  spareUnits: number,
): Pairs {
  const windows = Math.ceil(loadEndedMs / WINDOW_MS);
  const counted = new Uint16Array(windows);
  const failed = new Uint16Array(windows);
  const weighted = new Float64Array(windows);
  // Index 0 stands for no unit.
  const rowsEach = byUnit.reduce((sum, rows) => sum + rows.length, 0) / (byUnit.length - 1);
  const asked = new Uint8Array(windows);
  const answered = new Uint8Array(windows);
  // Requests that wait too long begin and cease to wait in these windows.
  const late = new Int32Array(windows + 1);
  for (const [unit, rows] of byUnit.entries()) {
    const counts = unit < byUnit.length - spareUnits ? 1 : 0;
    asked.fill(0);
    answered.fill(0);
    late.fill(0);
    for (const row of rows) {
      const dueMs = log.dueMs[row]!;
      const doneMs = servedMs(log, row);
      const first = Math.floor(dueMs / WINDOW_MS);
      if (first >= windows) continue;
      asked[first] = 1;
      const last = Math.floor(doneMs / WINDOW_MS);
      if (last < windows) answered[last] = 1;
      if (doneMs - dueMs <= WINDOW_MS) continue;
      late[first]! += 1;
      late[Math.min(windows, waitsUntil(log, row, last) + 1)]! -= 1;
    }
    let waiting = 0;
    for (let window = 0; window < windows; window++) {
      waiting += late[window]!;
      if (waiting === 0 && asked[window] === 0 && answered[window] === 0) continue;
      counted[window]! += counts;
      if (waiting === 0 || answered[window] === 1) continue;
      failed[window]! += counts;
      weighted[window]! += spareUnits === 0 ? 1 : rows.length / rowsEach;
    }
  }
  return { counted, failed, weighted };
}

/** A request waits until its success, or until its client gave up. */
function waitsUntil(log: RequestLog, row: number, served: number): number {
  if (Number.isFinite(served)) return served;
  const gaveUpMs = log.answeredMs[row]!;
  return Number.isNaN(gaveUpMs) ? Number.POSITIVE_INFINITY : Math.floor(gaveUpMs / WINDOW_MS);
}

/** The windows begin in [fromMs, toMs). */
export function sumWindows(of: ArrayLike<number>, fromMs: number, toMs: number): number {
  const from = Math.max(0, Math.floor(fromMs / WINDOW_MS));
  const to = Math.min(of.length, Math.floor(toMs / WINDOW_MS));
  let sum = 0;
  for (let window = from; window < to; window++) sum += of[window]!;
  return sum;
}
