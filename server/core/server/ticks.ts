/** Timers count whole milliseconds, and may fire this much before their time. */
const EARLY_MS = 1;

/**
 * The timers of consensus count ticks, and most ticks do nothing but count. A server therefore sleeps
 * until the next tick that has work. It makes up for those before when it wakes, for whatever reason.
 */
export class Ticks {
  readonly #tickMs: number;
  #count = 0;
  #nextMs: number;
  /** The server must be woken for the tick of this number. */
  #due = 1;

  constructor(tickMs: number, nowMs: number) {
    this.#tickMs = tickMs;
    this.#nextMs = nowMs + tickMs;
  }

  /** Counts the ticks that have passed. */
  get count(): number {
    return this.#count;
  }

  /** The time of the next tick that has work. */
  get dueMs(): number {
    return this.#nextMs + (this.#due - this.#count - 1) * this.#tickMs;
  }

  isDue(nowMs: number): boolean {
    return nowMs + EARLY_MS >= this.dueMs;
  }

  /** True if the time of the next tick has come, and it is one without work. */
  hasSleptThrough(nowMs: number): boolean {
    return this.#count + 1 < this.#due && nowMs + EARLY_MS >= this.#nextMs;
  }

  pass(): void {
    this.#count += 1;
    this.#nextMs += this.#tickMs;
    this.#due = Math.max(this.#due, this.#count + 1);
  }

  /** The ticks up to now are left out, and not counted. */
  skipTo(nowMs: number): void {
    const skipped = Math.floor((nowMs - this.#nextMs) / this.#tickMs) + 1;
    if (skipped > 0) this.#nextMs += skipped * this.#tickMs;
  }

  /** No tick before the one of this number has work. */
  sleepUntil(tick: number): void {
    this.#due = Math.max(tick, this.#count + 1);
  }
}
