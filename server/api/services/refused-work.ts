import {
  REFUSAL_HELD_MS_MAX,
  REFUSED_BYTES_COUNTED_MAX,
  REFUSED_BYTES_FREE,
  REFUSED_BYTES_PER_SECOND,
  REFUSED_SAVED_MS,
} from './limits.ts';

/**
 * Counts the work of reading requests that are then refused. The doors miss it, because they share
 * what is under way, and such a request ends as it begins. Holding back the refusal slows a program
 * that sends them in a loop, and still tells it what is wrong.
 */
export class RefusedWork {
  /** Each caller has paid for its refusals at this time. The one refused longest ago comes first. */
  readonly #paidMs = new Map<string, number>();

  /** True if a request of this size must be refused unread. */
  isOverShare(caller: string, bytes: number): boolean {
    if (bytes <= REFUSED_BYTES_FREE) return false;
    return (this.#paidMs.get(caller) ?? 0) - performance.now() > REFUSAL_HELD_MS_MAX;
  }

  /** Gives the time for which the refusal of a request of this size is held back. */
  charge(caller: string, bytes: number): number {
    if (bytes <= REFUSED_BYTES_FREE) return 0;
    const nowMs = performance.now();
    const earliestMs = nowMs - REFUSED_SAVED_MS;
    const costMs = (1_000 * Math.min(bytes, REFUSED_BYTES_COUNTED_MAX)) / REFUSED_BYTES_PER_SECOND;
    const owedMs = Math.max(this.#paidMs.get(caller) ?? earliestMs, earliestMs) + costMs - nowMs;
    this.#paidMs.delete(caller);
    // A caller that has waited for all its refusals is within its share again.
    this.#paidMs.set(caller, nowMs + Math.min(owedMs, 1.5 * REFUSAL_HELD_MS_MAX));
    for (const [other, paidMs] of this.#paidMs) {
      if (paidMs > earliestMs) break;
      this.#paidMs.delete(other);
    }
    return Math.max(0, Math.min(owedMs, REFUSAL_HELD_MS_MAX));
  }
}
