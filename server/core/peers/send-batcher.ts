import type { ServerId } from '../../../consensus/types.ts';
import { GATHER_ANSWER_SHARE, GATHER_MS_MAX, GATHER_UNANSWERED_MIN } from '../limits.ts';

/**
 * Delays a busy gateway's requests briefly, to send them to a leader in fewer, larger messages
 * (like Nagle's algorithm). A frame costs its receiver as much as dozens of transfers, so with many
 * servers a leader would spend most of its time on small frames.
 */
export class SendBatcher {
  readonly #sentMs = new Map<ServerId, number>();
  /**
   * By server: whether its requests wait in this event-loop iteration. One decision covers all its
   * units, or a unit with fast responses would starve one with slow responses.
   */
  readonly #waits = new Map<ServerId, boolean>();

  /** Resets the decisions. Call it in each event-loop iteration before requests are sent. */
  beginIteration(): void {
    if (this.#waits.size > 0) this.#waits.clear();
  }

  /**
   * Whether requests to `to` should wait. `unanswered` counts the whole gateway's requests, and
   * `answerMs` is the current response time.
   */
  mustWait(to: ServerId, nowMs: number, unanswered: number, answerMs: number): boolean {
    if (unanswered < GATHER_UNANSWERED_MIN) return false;
    const waitMs = Math.min(GATHER_MS_MAX, answerMs * GATHER_ANSWER_SHARE);
    const waits =
      this.#waits.get(to) ?? nowMs - (this.#sentMs.get(to) ?? Number.NEGATIVE_INFINITY) < waitMs;
    this.#waits.set(to, waits);
    if (!waits) this.#sentMs.set(to, nowMs);
    return waits;
  }
}
