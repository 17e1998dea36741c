import type { Day } from '../basics/dates.ts';
import { dueDay, indexOn, periodAt, type Timing } from '../interest/periods.ts';
import type { ExactInterest } from './exact.ts';

/** An instalment loan's due days and interest-free pauses. A change of its terms can alter both. */
export class Timetable {
  /**
   * Defines the due days of the instalments since the last rescheduling. `base` is the index of the
   * first of them.
   */
  timing: Timing;
  base = 0;
  readonly #exact: ExactInterest;
  /** Ranges of days [from, end) on which no interest accrues. */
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

  /**
   * Returns the interest on 1 minor unit for the days [from, to), less pauses, in fractions of a
   * minor unit. `rate` is in millionths a year, and `index` is the period in which `from` lies.
   */
  costOf(rate: number, from: Day, to: Day, index: number = indexOn(this.timing, from)): bigint {
    let cost = 0n;
    for (let day = from, period = periodAt(this.timing, index); day < to; ) {
      if (day === period.end) period = periodAt(this.timing, ++index);
      const edges = this.#pauses.flat().filter((one) => one > day);
      const next = Math.min(to, period.end, ...edges);
      if (!this.isPaused(day)) cost += this.#exact.cost(rate, period, day, next);
      day = next;
    }
    return cost;
  }
}
