import {
  FOLD_AGE_MS,
  FOLD_BUSY_BYTES,
  FOLD_BYTES,
  FOLD_DELAYS_MAX,
  FOLD_STEADY_BYTES,
} from '../limits.ts';

/** Decides when the books of a unit get their next commit. */
export class FoldTimer {
  readonly #delayMs: number;
  #dueMs = 0;
  #delays = 0;
  /** This much was unfolded when the commit was last put off. */
  #delayedBytes = 0;

  /**
   * The seed is a u32. Each replica puts its commits off by a time of its own, or all units on all
   * servers would write their books in the same moment, and no quorum would be quick meanwhile.
   */
  constructor(seed: number) {
    this.#delayMs = FOLD_AGE_MS * (1 - seed / 2 ** 33);
  }

  isDue(unfoldedBytes: number, nowMs: number): boolean {
    if (unfoldedBytes >= FOLD_BYTES) return true;
    if (unfoldedBytes === 0 || nowMs < this.#dueMs) return false;
    const busyBytes = this.#delays === 0 ? FOLD_STEADY_BYTES : FOLD_BUSY_BYTES;
    const isBusy = unfoldedBytes - this.#delayedBytes >= busyBytes;
    if (!isBusy || this.#delays === FOLD_DELAYS_MAX) return true;
    this.#dueMs = nowMs + this.#delayMs;
    this.#delays += 1;
    this.#delayedBytes = unfoldedBytes;
    return false;
  }

  folded(nowMs: number): void {
    this.#dueMs = nowMs + FOLD_AGE_MS;
    this.#delays = 0;
    this.#delayedBytes = 0;
  }
}
