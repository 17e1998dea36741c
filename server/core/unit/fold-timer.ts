import { FOLD_AGE_MS, FOLD_BUSY_BYTES, FOLD_BYTES, FOLD_DELAYS_MAX } from '../limits.ts';

/** Decides when the books of a unit get their next commit. */
export class FoldTimer {
  #dueMs = 0;
  #delays = 0;
  /** This much was unfolded when the commit was last put off. */
  #delayedBytes = 0;

  isDue(unfoldedBytes: number, nowMs: number): boolean {
    if (unfoldedBytes >= FOLD_BYTES) return true;
    if (unfoldedBytes === 0 || nowMs < this.#dueMs) return false;
    const isBusy = unfoldedBytes - this.#delayedBytes >= FOLD_BUSY_BYTES;
    if (!isBusy || this.#delays === FOLD_DELAYS_MAX) return true;
    this.#dueMs = nowMs + FOLD_AGE_MS;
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
