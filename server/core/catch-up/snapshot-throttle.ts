import { SNAPSHOT_BURST_MS } from '../limits.ts';

/**
 * Rate limiter (a token bucket) that keeps one snapshot transfer within its share of the server's
 * bandwidth limit.
 */
export class SnapshotThrottle {
  /** Time at which the bytes spent so far will have been earned at the allowed rate. */
  #paidMs = Number.NEGATIVE_INFINITY;

  allows(nowMs: number): boolean {
    return this.#paidMs <= nowMs + SNAPSHOT_BURST_MS;
  }

  spend(bytes: number, bytesPerSecond: number, nowMs: number): void {
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (bytes / bytesPerSecond) * 1_000;
  }
}
