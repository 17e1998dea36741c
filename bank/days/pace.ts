import { setTimeout as sleep } from 'node:timers/promises';

export interface Rates {
  /** On average at most so many loans are read in a second. */
  readonly readsPerSecondMax: number;
  /** On average at most so many loans are charged in a second. */
  readonly chargesPerSecondMax: number;
}

/** Three zones on two cores do the day's work at these rates and still serve their customers soon. */
export const DEFAULT_RATES: Rates = { readsPerSecondMax: 60_000, chargesPerSecondMax: 3_300 };

/** A runner waits for a core whenever the servers are busy, and makes up for at most so much lost time. */
const CATCH_UP_MS = 250;

/** Gives out turns at an even rate, in the order in which they are asked for. */
export class RateLimiter {
  readonly #perMs: number;
  #freeFromMs: number | null = null;

  constructor(perSecond: number) {
    if (!(perSecond > 0)) throw new RangeError(`a rate must be above 0, got ${perSecond}`);
    this.#perMs = perSecond / 1_000;
  }

  /** Takes the next turn for `count` things, and gives the time until it comes. */
  take(count: number, nowMs: number): number {
    const turnMs = Math.max(this.#freeFromMs ?? nowMs, nowMs - CATCH_UP_MS);
    this.#freeFromMs = turnMs + count / this.#perMs;
    return Math.max(0, turnMs - nowMs);
  }

  async wait(count: number): Promise<void> {
    const waitMs = this.take(count, performance.now());
    if (waitMs > 0) await sleep(waitMs);
  }
}

/**
 * Spreads the day's work evenly, for at full speed it would take the servers' cores from the customers.
 * Institutions that are worked at the same time must share one pace.
 */
export class WorkPace {
  readonly reads: RateLimiter;
  readonly charges: RateLimiter;

  constructor(rates: Rates = DEFAULT_RATES) {
    this.reads = new RateLimiter(rates.readsPerSecondMax);
    this.charges = new RateLimiter(rates.chargesPerSecondMax);
  }
}
