import type { Scheduler } from './scheduler.ts';

/**
 * A simulated machine's clocks, in µs since the simulation began, with optional drift. When a drift
 * ends, the wall clock is corrected as by NTP, and the monotonic clock keeps its error. The
 * monotonic clock doesn't count idle time that the simulator skips.
 */
export class HostClock {
  readonly #scheduler: Scheduler;
  #driftPpm = 0;
  #sinceUs = 0;
  #sinceLivedUs = 0;
  #monotonicUs = 0;
  #wallUs = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  get driftPpm(): number {
    return this.#driftPpm;
  }

  get monotonicUs(): number {
    return this.#monotonicUs + (this.#scheduler.livedUs - this.#sinceLivedUs) * this.#rate;
  }

  get wallUs(): number {
    return this.#wallUs + (this.#scheduler.nowUs - this.#sinceUs) * this.#rate;
  }

  /** Microseconds that this machine counts per true microsecond. */
  get #rate(): number {
    return 1 + this.#driftPpm / 1_000_000;
  }

  /** Converts a duration on this machine's drifting clock to true simulated time. */
  realUs(us: number): number {
    return us / this.#rate;
  }

  /**
   * Makes the clocks run fast by `ppm` parts per million from now on. 0 also corrects the wall
   * clock.
   */
  drift(ppm: number): void {
    this.#monotonicUs = this.monotonicUs;
    this.#wallUs = ppm === 0 ? this.#scheduler.nowUs : this.wallUs;
    this.#sinceUs = this.#scheduler.nowUs;
    this.#sinceLivedUs = this.#scheduler.livedUs;
    this.#driftPpm = ppm;
  }
}
