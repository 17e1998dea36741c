import {
  WRITE_BACK_AGE_MS,
  WRITE_BACK_BUSY_BYTES,
  WRITE_BACK_BYTES,
  WRITE_BACK_DELAYS_MAX,
  WRITE_BACK_STEADY_BYTES,
} from '../limits.ts';

/**
 * Decides when a unit next writes its applied changes from memory to SQLite. A busy unit waits
 * longer, because large batches cost less per transfer.
 */
export class WriteBackTimer {
  readonly #delayMs: number;
  #dueMs = 0;
  #delays = 0;
  /**
   * Size of the changes not yet written to SQLite when the write was last postponed. Growth since
   * then shows whether the unit is still busy.
   */
  #delayedBytes = 0;

  /**
   * `seed` is a random u32 that sets how long this replica postpones a write (jitter). Without it
   * all replicas would write to SQLite at the same moment, and no quorum would respond quickly
   * meanwhile.
   */
  constructor(seed: number) {
    this.#delayMs = WRITE_BACK_AGE_MS * (1 - seed / 2 ** 33);
  }

  isDue(dirtyBytes: number, nowMs: number): boolean {
    if (dirtyBytes >= WRITE_BACK_BYTES) return true;
    if (dirtyBytes === 0 || nowMs < this.#dueMs) return false;
    const busyBytes = this.#delays === 0 ? WRITE_BACK_STEADY_BYTES : WRITE_BACK_BUSY_BYTES;
    const isBusy = dirtyBytes - this.#delayedBytes >= busyBytes;
    if (!isBusy || this.#delays === WRITE_BACK_DELAYS_MAX) return true;
    this.#dueMs = nowMs + this.#delayMs;
    this.#delays += 1;
    this.#delayedBytes = dirtyBytes;
    return false;
  }

  writtenBack(nowMs: number): void {
    this.#dueMs = nowMs + WRITE_BACK_AGE_MS;
    this.#delays = 0;
    this.#delayedBytes = 0;
  }
}
