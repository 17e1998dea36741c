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
   * For each destination server, whether requests to it are delayed in this event-loop iteration.
   * This is decided once for all units that the server leads. Otherwise a unit with fast responses,
   * which is delayed less, would starve one with slow responses.
   */
  readonly #waits = new Map<ServerId, boolean>();

  /**
   * Forgets to which servers requests were delayed, so that `mustWait` decides anew. Call it in
   * each event-loop iteration before requests are sent.
   */
  beginIteration(): void {
    if (this.#waits.size > 0) this.#waits.clear();
  }

  /**
   * Whether to delay requests to the server `to`, so that more can share a message. If not, it
   * records that they are sent now. `unanswered` is the number of the gateway's open requests: with
   * few, nothing is delayed. The delay grows with `answerMs`, the current response time.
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
