import { timeText } from '../../terminal/show.ts';

const SECOND_NS = 1_000_000_000n;

/**
 * Writes times as text. Computing the second takes most of the work, so it is kept for the next
 * time in the same second.
 */
export class Times {
  #second = -1n;
  #text = '';

  /** Gives the same text as `timeText`. */
  text(ns: bigint): string {
    this.#keep(ns);
    return `${this.#text}.${(ns % SECOND_NS).toString().padStart(9, '0')}Z`;
  }

  /** Gives the day in UTC, such as 2026-01-31. */
  day(ns: bigint): string {
    this.#keep(ns);
    return this.#text.slice(0, 10);
  }

  #keep(ns: bigint): void {
    const second = ns / SECOND_NS;
    if (second === this.#second) return;
    this.#second = second;
    this.#text = timeText(ns).slice(0, 19);
  }
}
