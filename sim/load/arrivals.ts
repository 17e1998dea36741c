import type { Random } from '../world/random.ts';

/**
 * The arrival process of an open-loop load: requests fall due at ascending times, whether or not
 * earlier ones were answered.
 */
export interface Arrivals {
  /**
   * Returns the due time of the next request, in ms from the start of the load, or Infinity if
   * there is none.
   */
  next(): number;
}

/** Poisson arrivals at a constant rate, as from many independent clients. */
export class SteadyArrivals implements Arrivals {
  readonly #random: Random;
  readonly #meanGapMs: number;
  readonly #endMs: number;
  #nowMs: number;

  constructor(random: Random, perSecond: number, endMs: number, startMs = 0) {
    this.#random = random;
    this.#meanGapMs = 1_000 / perSecond;
    this.#endMs = endMs;
    this.#nowMs = startMs;
  }

  next(): number {
    this.#nowMs += exponential(this.#random) * this.#meanGapMs;
    return this.#nowMs < this.#endMs ? this.#nowMs : Infinity;
  }
}

/**
 * Draws from the exponential distribution with mean 1. V8 has its own logarithm, so the result is
 * the same on every machine.
 */
export function exponential(random: Random): number {
  return -Math.log((random.next() + 1) / 0x1_0000_0000);
}
