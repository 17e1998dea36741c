interface CallerUsage {
  /**
   * The caller's virtual time: the thread time that it has used, on a scale shared by all callers.
   */
  usedMs: number;
  readonly waiting: (() => void)[];
}

/**
 * Divides a thread's time fairly among callers. Each event-loop iteration runs one step (a job's
 * work up to its next wait) of the caller that has used the least time.
 */
export class FairScheduler {
  readonly #nowMs: () => number;
  readonly #callers = new Map<string, CallerUsage>();
  /**
   * The virtual time at which a new caller starts: the highest at which any step has started. It
   * keeps idle callers from saving up time.
   */
  #virtualMs = 0;
  #isRunning = false;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Resolves when the caller's next step may run. */
  take(caller: string): Promise<void> {
    const usage = this.#callers.get(caller) ?? { usedMs: this.#virtualMs, waiting: [] };
    this.#callers.set(caller, usage);
    if (!this.#isRunning) setImmediate(() => this.#runNext());
    this.#isRunning = true;
    return new Promise((resolve) => usage.waiting.push(resolve));
  }

  #runNext(): void {
    const next = this.#leastServed();
    if (next === undefined) {
      this.#callers.clear();
      this.#isRunning = false;
      return;
    }
    this.#virtualMs = Math.max(this.#virtualMs, next.usedMs);
    const startMs = this.#nowMs();
    next.waiting.shift()!();
    setImmediate(() => {
      next.usedMs += this.#nowMs() - startMs;
      this.#runNext();
    });
  }

  /**
   * Returns the waiting caller that has used the least time. Also forgets idle callers that the
   * others have caught up with.
   */
  #leastServed(): CallerUsage | undefined {
    let least: CallerUsage | undefined;
    for (const [caller, usage] of this.#callers) {
      if (usage.waiting.length > 0) {
        if (least === undefined || usage.usedMs < least.usedMs) least = usage;
      } else if (usage.usedMs <= this.#virtualMs) this.#callers.delete(caller);
    }
    return least;
  }
}
