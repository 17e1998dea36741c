import { setTimeout as sleep } from 'node:timers/promises';

/** Rate limits for end-of-day processing. */
export interface Rates {
  /** Maximum number of loans or deposits read per second, on average. */
  readonly readsPerSecondMax: number;
  /** Maximum number of loans or deposits charged per second, on average. */
  readonly chargesPerSecondMax: number;
}

/**
 * Default rate limits of end-of-day processing. At these, 3 servers sharing 2 cores still answer
 * customers promptly.
 */
export const DEFAULT_RATES: Rates = { readsPerSecondMax: 60_000, chargesPerSecondMax: 3_300 };

/**
 * Maximum time's worth of unused rate that the limiter lets a caller catch up in a burst, for
 * example after the caller was starved of CPU.
 */
const CATCH_UP_MS = 250;

/** A rate limiter that spaces work evenly, first come, first served. */
export class RateLimiter {
  readonly #perMs: number;
  #freeFromMs: number | null = null;

  constructor(perSecond: number) {
    if (!(perSecond > 0)) throw new RangeError(`a rate must be above 0, got ${perSecond}`);
    this.#perMs = perSecond / 1_000;
  }

  /**
   * Reserves capacity for `count` items, and returns the milliseconds to wait before processing
   * them.
   */
  take(count: number, nowMs: number): number {
    const startMs = Math.max(this.#freeFromMs ?? nowMs, nowMs - CATCH_UP_MS);
    this.#freeFromMs = startMs + count / this.#perMs;
    return Math.max(0, startMs - nowMs);
  }

  async wait(count: number): Promise<void> {
    const waitMs = this.take(count, performance.now());
    if (waitMs > 0) await sleep(waitMs);
  }
}

/**
 * The rate limiters of end-of-day processing, which at full speed would take CPU from customer
 * requests. Institutions that are processed concurrently must share one instance.
 */
export class WorkPace {
  readonly reads: RateLimiter;
  readonly charges: RateLimiter;

  constructor(rates: Rates = DEFAULT_RATES) {
    this.reads = new RateLimiter(rates.readsPerSecondMax);
    this.charges = new RateLimiter(rates.chargesPerSecondMax);
  }
}
