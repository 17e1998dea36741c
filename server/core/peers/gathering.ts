import type { ServerId } from '../../../consensus/types.ts';
import { GATHER_ANSWER_SHARE, GATHER_MS_MAX, GATHER_UNANSWERED_MIN } from '../limits.ts';

/**
 * Lets the requests of a busy gateway wait a little, so that they go to a leader together. A frame
 * costs its receiver as much as dozens of transfers do. With many servers a leader would spend most
 * of its time on the small frames of gateways that have time to send one in each turn.
 */
export class Gathering {
  readonly #sentMs = new Map<ServerId, number>();
  /**
   * One verdict holds for all units of a server in a turn. A unit with quick answers could else
   * take every turn before one with slow answers is due.
   */
  readonly #waits = new Map<ServerId, boolean>();

  /** Call this before the requests of a turn are sent. */
  beginTurn(): void {
    if (this.#waits.size > 0) this.#waits.clear();
  }

  /** `unanswered` counts the requests of the whole gateway, and `answerMs` is what one takes now. */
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
