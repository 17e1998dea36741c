import {
  REFUSAL_DELAY_MS_MAX,
  REFUSED_BURST_MS,
  REFUSED_BYTES_COUNTED_MAX,
  REFUSED_BYTES_FREE,
  REFUSED_BYTES_PER_SECOND,
} from './limits.ts';

/**
 * Throttles callers whose large requests keep being refused, with a token bucket of bytes per
 * caller. Admission control misses that work, because such a request ends as it begins. Delaying
 * the error slows a program that sends them in a loop, and still tells it what is wrong.
 */
export class RefusalThrottle {
  /**
   * By caller, the time at which its refused requests will be paid off. The least recently refused
   * caller is first.
   */
  readonly #paidMs = new Map<string, number>();

  /**
   * Whether the caller is over its quota, so that a request of this size must be refused unread.
   */
  isOverQuota(caller: string, bytes: number): boolean {
    if (bytes <= REFUSED_BYTES_FREE) return false;
    return (this.#paidMs.get(caller) ?? 0) - performance.now() > REFUSAL_DELAY_MS_MAX;
  }

  /**
   * Charges the caller for a refused request of this size. Returns how many ms to delay the error.
   */
  charge(caller: string, bytes: number): number {
    if (bytes <= REFUSED_BYTES_FREE) return 0;
    const nowMs = performance.now();
    const earliestMs = nowMs - REFUSED_BURST_MS;
    const costMs = (1_000 * Math.min(bytes, REFUSED_BYTES_COUNTED_MAX)) / REFUSED_BYTES_PER_SECOND;
    const owedMs = Math.max(this.#paidMs.get(caller) ?? earliestMs, earliestMs) + costMs - nowMs;
    this.#paidMs.delete(caller);
    // Cap the debt, so that a caller that has waited out its delays is within its quota again.
    this.#paidMs.set(caller, nowMs + Math.min(owedMs, 1.5 * REFUSAL_DELAY_MS_MAX));
    for (const [other, paidMs] of this.#paidMs) {
      if (paidMs > earliestMs) break;
      this.#paidMs.delete(other);
    }
    return Math.max(0, Math.min(owedMs, REFUSAL_DELAY_MS_MAX));
  }
}
