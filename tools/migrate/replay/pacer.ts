import { misuseOnError } from '../../terminal/exit.ts';

/** A monotonic clock with a timer, which tests replace by a fake. */
export interface PacerClock {
  nowMs(): number;
  sleep(ms: number): Promise<void>;
}

/** Rows per second, or 'max' for no pacing. */
export type ReplayRate = number | 'max';

/**
 * Minimum interval between the pacer's wake-ups. At 2,000 rows/s it releases 10 rows at a time,
 * which the client sends as one request.
 */
const TICK_MS = 5;
/** Longest single sleep. Timers have an upper limit, so slow rates sleep in steps. */
const SLEEP_MS_MAX = 1_000;
const RATE_MAX = 1_000_000;

export function parseRate(text: string): ReplayRate {
  if (text === 'max') return 'max';
  const rate = /^\d+(\.\d+)?$/.test(text) ? Number(text) : 0;
  if (rate <= 0 || rate > RATE_MAX) {
    throw new RangeError(
      `a rate is 'max' or a number of rows a second above 0, up to ${RATE_MAX}, got '${text}'`,
    );
  }
  return rate;
}

export function parseRateFlag(text: string): ReplayRate {
  return misuseOnError('--rate', () => parseRate(text));
}

/**
 * Open-loop pacing: repeatedly yields the number of rows that have become due, until all `rows`
 * have.
 *
 * Row i is due i / rate seconds after the start, regardless of earlier rows' responses. So load
 * queues up behind a stalled ledger, as with real customers. With 'max' all rows are due at once.
 */
export async function* pace(
  rows: number,
  rate: ReplayRate,
  clock: PacerClock,
): AsyncGenerator<number, void> {
  if (rate === 'max') {
    if (rows > 0) yield rows;
    return;
  }
  const startMs = clock.nowMs();
  let released = 0;
  while (released < rows) {
    const elapsedMs = clock.nowMs() - startMs;
    const due = Math.min(rows, Math.floor((elapsedMs * rate) / 1_000) + 1);
    if (due > released) {
      const count = due - released;
      released = due;
      yield count;
    } else {
      // A timer may fire early, so the loop reads the clock again.
      const untilDueMs = (released * 1_000) / rate - elapsedMs;
      await clock.sleep(Math.min(Math.max(untilDueMs, TICK_MS), SLEEP_MS_MAX));
    }
  }
}
