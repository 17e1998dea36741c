import { misuseOnError } from '../../terminal/exit.ts';

/** A monotonic clock and a timer. Tests give others, so that they take no time. */
export interface Clock {
  nowMs(): number;
  sleep(ms: number): Promise<void>;
}

export type Rate = number | 'max';

/**
 * The pacer wakes at most this often. At 2,000/s it then releases ten rows at a time, which the
 * client sends as one request.
 */
const TICK_MS = 5;
/** A timer can't wait longer than some limit, so slow rates sleep in steps of this length. */
const SLEEP_MS_MAX = 1_000;
const RATE_MAX = 1_000_000;

export function parseRate(text: string): Rate {
  if (text === 'max') return 'max';
  const rate = /^\d+(\.\d+)?$/.test(text) ? Number(text) : 0;
  if (rate <= 0 || rate > RATE_MAX) {
    throw new RangeError(
      `a rate is 'max' or a number of rows a second above 0, up to ${RATE_MAX}, got '${text}'`,
    );
  }
  return rate;
}

export function parseRateFlag(text: string): Rate {
  return misuseOnError('--rate', () => parseRate(text));
}

/**
 * Yields how many rows are due now, until all `rows` were.
 *
 * Row i is due i / rate seconds after the start, whatever became of the rows before it. A ledger
 * that has stalled therefore finds the load that it missed waiting, as with real customers. With
 * 'max' all rows are due at once.
 */
export async function* pace(rows: number, rate: Rate, clock: Clock): AsyncGenerator<number, void> {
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
      // A timer may fire early, so the clock is read again after it.
      const untilDueMs = (released * 1_000) / rate - elapsedMs;
      await clock.sleep(Math.min(Math.max(untilDueMs, TICK_MS), SLEEP_MS_MAX));
    }
  }
}
