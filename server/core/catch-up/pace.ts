import { SNAPSHOT_BURST_MS } from '../limits.ts';

/** Keeps one copy to its share of the server's limit of bytes a second. */
export class Pace {
  /** All bytes so far are paid for at this time. */
  #paidMs = Number.NEGATIVE_INFINITY;

  allows(nowMs: number): boolean {
    return this.#paidMs <= nowMs + SNAPSHOT_BURST_MS;
  }

  spend(bytes: number, bytesPerSecond: number, nowMs: number): void {
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (bytes / bytesPerSecond) * 1_000;
  }
}
