import type { Random } from '../world/random.ts';
import type { Arrivals } from './arrivals.ts';

/**
 * Relative load of each hour of a bank's day: quiet nights, salaries from 8 to 9, business hours,
 * and the end-of-day batch.
 */
const HOURS = [
  1, 1, 1, 1, 1, 2, 6, 20, 60, 30, 24, 24, 20, 22, 24, 24, 24, 18, 12, 10, 8, 6, 40, 3,
] as const;
const MEAN = HOURS.reduce<number>((sum, weight) => sum + weight, 0) / HOURS.length;
const MINUTES = 24 * 60;
/**
 * Request rate within a burst. A minute's requests all arrive at its start, as payment files do, so
 * that the simulator can skip the idle rest.
 */
const BURST_PER_SECOND = 10_000;

/**
 * Arrivals that follow a bank's daily profile, with a mean rate of `perSecond`. The 24 hours are
 * scaled to the duration of the run.
 */
export class BankDayArrivals implements Arrivals {
  readonly #random: Random;
  readonly #minuteMs: number;
  readonly #meanAMinute: number;
  #minute = -1;
  #left = 0;
  #nowMs = 0;
  #gapMs = 0;
  /** Fraction of a request that is carried over to the next minute. */
  #carry = 0;

  constructor(random: Random, perSecond: number, durationMs: number) {
    this.#random = random;
    this.#minuteMs = durationMs / MINUTES;
    this.#meanAMinute = (perSecond * this.#minuteMs) / 1_000;
  }

  next(): number {
    while (this.#left === 0) {
      this.#minute += 1;
      if (this.#minute >= MINUTES) return Infinity;
      this.#begin();
    }
    this.#left -= 1;
    const at = this.#nowMs + (this.#random.next() / 0x1_0000_0000) * this.#gapMs;
    this.#nowMs += this.#gapMs;
    return at;
  }

  #begin(): void {
    const weight = HOURS[Math.floor(this.#minute / 60)]! / MEAN;
    this.#carry += this.#meanAMinute * weight;
    this.#left = Math.floor(this.#carry);
    this.#carry -= this.#left;
    const busyMs = Math.min(this.#minuteMs, (this.#left * 1_000) / BURST_PER_SECOND);
    this.#gapMs = busyMs / Math.max(1, this.#left);
    this.#nowMs = this.#minute * this.#minuteMs;
  }
}
