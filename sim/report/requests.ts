import { isServed, type RequestLog } from '../load/request-log.ts';

/** Returns when request number `row` was served, or Infinity if it never was. */
export function servedMs(log: RequestLog, row: number): number {
  return isServed(log, row) ? log.answeredMs[row]! : Number.POSITIVE_INFINITY;
}

/**
 * Returns when the client first retried or gave up request number `row`. Returns Infinity if it did
 * neither, even if it is still waiting.
 */
export function erredMs(log: RequestLog, row: number): number {
  const againMs = log.sentAgainMs[row]!;
  if (!Number.isNaN(againMs)) return againMs;
  const gaveUpMs = isServed(log, row) ? Number.NaN : log.answeredMs[row]!;
  return Number.isNaN(gaveUpMs) ? Number.POSITIVE_INFINITY : gaveUpMs;
}

/**
 * Returns the indexes of each unit's requests, in scheduled order. Units start at 1, so entry 0 is
 * empty.
 */
export function rowsByUnit(log: RequestLog, units: number): Uint32Array[] {
  const counts = new Uint32Array(units + 1);
  for (let row = 0; row < log.count; row++) counts[log.unit[row]!]! += 1;
  const rows = Array.from(counts, (count) => new Uint32Array(count));
  const filled = new Uint32Array(units + 1);
  for (let row = 0; row < log.count; row++) {
    const unit = log.unit[row]!;
    rows[unit]![filled[unit]!++] = row;
  }
  return rows;
}
