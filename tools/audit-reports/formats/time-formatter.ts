import { NS_PER_SECOND } from '../../../proto/time.ts';
import { timeText } from '../../terminal/time.ts';

/**
 * Formats timestamps as ISO 8601 text. The costly part, up to the second, is cached for the next
 * timestamp in the same second.
 */
export class TimeFormatter {
  #second = -1n;
  #text = '';

  /** Formats a time in ns as ISO 8601 in UTC, with 9 decimals. */
  text(ns: bigint): string {
    this.#cache(ns);
    return `${this.#text}.${(ns % NS_PER_SECOND).toString().padStart(9, '0')}Z`;
  }

  /** Returns the UTC date of a time in ns, such as 2026-01-31. */
  day(ns: bigint): string {
    this.#cache(ns);
    return this.#text.slice(0, 10);
  }

  #cache(ns: bigint): void {
    const second = ns / NS_PER_SECOND;
    if (second === this.#second) return;
    this.#second = second;
    this.#text = timeText(ns).slice(0, 19);
  }
}
