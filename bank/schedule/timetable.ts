import type { Day } from '../basics/dates.ts';
import { dueDay, indexOn, periodAt, type Timing } from '../interest/periods.ts';
import type { ExactInterest } from './exact.ts';

/** Says when a loan's instalments are due, and what the days between them cost. New terms change both. */
export class Timetable {
  /** The due days of the instalments from the index `base` on. */
  timing: Timing;
  base = 0;
  readonly #exact: ExactInterest;
  /** The days from the first of each pair until before the second cost nothing. */
  readonly #pauses: [Day, Day][] = [];

  constructor(timing: Timing, exact: ExactInterest) {
    this.timing = timing;
    this.#exact = exact;
  }

  dueOf(index: number): Day {
    return dueDay(this.timing, index - this.base + 1);
  }

  pause(from: Day, end: Day): void {
    this.#pauses.push([from, end]);
  }

  isPaused(day: Day): boolean {
    return this.#pauses.some(([from, end]) => from <= day && day < end);
  }

  /** One minor unit costs this many parts at this rate, from one day until before the other. */
  costOf(rate: number, from: Day, to: Day, index: number = indexOn(this.timing, from)): bigint {
    let cost = 0n;
    for (let day = from, period = periodAt(this.timing, index); day < to; ) {
      if (day === period.end) period = periodAt(this.timing, ++index);
      const turns = this.#pauses.flat().filter((one) => one > day);
      const next = Math.min(to, period.end, ...turns);
      if (!this.isPaused(day)) cost += this.#exact.cost(rate, period, day, next);
      day = next;
    }
    return cost;
  }
}
