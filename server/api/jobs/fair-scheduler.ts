interface Account {
  /** The thread's time that the caller has used, on a scale that all callers share. */
  usedMs: number;
  readonly waiting: (() => void)[];
}

/**
 * Shares the time of a thread among callers. A step is what a job does until it next waits. Steps run
 * one in each turn of the event loop, and the caller that has used least time goes next.
 */
export class FairScheduler {
  readonly #nowMs: () => number;
  readonly #accounts = new Map<string, Account>();
  /** Newcomers start level with the caller that ran last, so that nobody saves up time while idle. */
  #levelMs = 0;
  #isRunning = false;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Resolves when the caller's next step may run. */
  take(caller: string): Promise<void> {
    const account = this.#accounts.get(caller) ?? { usedMs: this.#levelMs, waiting: [] };
    this.#accounts.set(caller, account);
    if (!this.#isRunning) setImmediate(() => this.#runNext());
    this.#isRunning = true;
    return new Promise((resolve) => account.waiting.push(resolve));
  }

  #runNext(): void {
    const next = this.#leastServed();
    if (next === undefined) {
      this.#accounts.clear();
      this.#isRunning = false;
      return;
    }
    this.#levelMs = Math.max(this.#levelMs, next.usedMs);
    const startMs = this.#nowMs();
    next.waiting.shift()!();
    setImmediate(() => {
      next.usedMs += this.#nowMs() - startMs;
      this.#runNext();
    });
  }

  /** Also forgets idle callers, once the others have had as much time. */
  #leastServed(): Account | undefined {
    let least: Account | undefined;
    for (const [caller, account] of this.#accounts) {
      if (account.waiting.length > 0) {
        if (least === undefined || account.usedMs < least.usedMs) least = account;
      } else if (account.usedMs <= this.#levelMs) this.#accounts.delete(caller);
    }
    return least;
  }
}
