/**
 * A single timer for the earliest of many deadlines.
 * Node's timers count whole milliseconds: an idle process wakes after about 1.1 ms for a delay of
 * 0.5 ms, and within 0.2 ms of a delay of 8 ms. A busy process sends what is due at the end of each
 * event-loop iteration, which is usually sooner. A more exact wait would burn a core that the
 * servers of one machine share.
 */
export class DueTimer {
  readonly #nowMs: () => number;
  readonly #onDue: () => void;
  #timer: NodeJS.Timeout | null = null;
  #armedForMs = Number.POSITIVE_INFINITY;

  constructor(nowMs: () => number, onDue: () => void) {
    this.#nowMs = nowMs;
    this.#onDue = onDue;
  }

  /**
   * Makes sure that `onDue` is called when `dueMs` is reached, or sooner if an earlier deadline is
   * set. Only the earliest deadline is kept, so `onDue` must set the next one.
   */
  arm(dueMs: number): void {
    if (dueMs >= this.#armedForMs) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#armedForMs = dueMs;
    const waitMs = Math.max(1, Math.ceil(dueMs - this.#nowMs()));
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#armedForMs = Number.POSITIVE_INFINITY;
      this.#onDue();
    }, waitMs);
  }

  close(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
