interface Account {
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
  readonly #accounts = new Map<string, Account>();
  /**
   * The virtual time at which a new caller starts: the highest at which any step has started. It
   * keeps idle callers from saving up time.
   */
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

  /**
   * Returns the waiting caller that has used the least time. Also forgets idle callers that the
   * others have caught up with.
   */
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
