import type { Scheduler } from './scheduler.ts';

/** Time slice for which a thread runs before it yields its core to a waiting thread. */
const SLICE_US = 2_000;
/**
 * Accounting period of a fractional CPU quota, as in Linux cgroups. Threads that have used up the
 * quota are throttled until the period ends.
 */
const PERIOD_US = 100_000;

interface Task {
  readonly label: number;
  readonly begin: () => number;
  readonly done: () => void;
  /** CPU time that the task still needs, or null if it hasn't started. */
  leftUs: number | null;
}

/**
 * Simulated CPU cores with round-robin scheduling. A fractional number of cores acts like a
 * container's CPU quota.
 */
export class CpuCores {
  readonly #scheduler: Scheduler;
  readonly #count: number;
  #free: number;
  /** CPU time available per 100 ms period over all cores. Infinity for a whole number of cores. */
  readonly #quotaUs: number;
  /** CPU time used in the current quota period. */
  #usedUs = 0;
  #period = 0;
  readonly #waiting: Task[] = [];

  /** `count` may be a fraction. With Infinity, every thread has its own core. */
  constructor(scheduler: Scheduler, count: number) {
    this.#scheduler = scheduler;
    this.#count = count;
    this.#free = Math.ceil(count);
    this.#quotaUs = Number.isInteger(count) ? Number.POSITIVE_INFINITY : count * PERIOD_US;
  }

  /**
   * Queues a task. `begin` is called once a core is free, never synchronously, and returns the CPU
   * time needed in µs. `done` is called when that time is spent. `label` identifies the events in
   * the run hash.
   */
  run(label: number, begin: () => number, done: () => void): void {
    const task = { label, begin, done, leftUs: null };
    this.#scheduler.after(0, label, () => {
      if (this.#free === 0) {
        this.#waiting.push(task);
        return;
      }
      this.#free -= 1;
      this.#slice(task);
    });
  }

  #slice(task: Task): void {
    const throttledUs = this.#throttledUs();
    if (throttledUs > 0) {
      this.#scheduler.after(throttledUs, task.label, () => this.#slice(task));
      return;
    }
    const leftUs = task.leftUs ?? task.begin();
    const sliceUs = this.#count === Number.POSITIVE_INFINITY ? leftUs : Math.min(leftUs, SLICE_US);
    task.leftUs = leftUs - sliceUs;
    this.#usedUs += sliceUs;
    this.#scheduler.after(sliceUs, task.label, () => {
      const hasMore = task.leftUs! > 0;
      if (hasMore) this.#waiting.push(task);
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else this.#slice(next);
      if (!hasMore) task.done();
    });
  }

  /**
   * Returns how long threads are throttled until the CPU quota is renewed, or 0 if some is left.
   */
  #throttledUs(): number {
    const { nowUs } = this.#scheduler;
    const period = Math.floor(nowUs / PERIOD_US);
    if (period !== this.#period) this.#usedUs = 0;
    this.#period = period;
    return this.#usedUs < this.#quotaUs ? 0 : (period + 1) * PERIOD_US - nowUs;
  }
}
