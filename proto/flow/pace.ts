/** The paces of a stream's messages, of which at most `maxInFlight` are sent, and of calls. */
export const STREAM_PACE = { answerMsMax: 500, queueMs: 125, min: 16, start: 1_024 } as const;
export const CALLS_PACE = { answerMsMax: 1_000, min: 1, start: 8, max: 1_000 } as const;

export interface PaceOptions {
  /** If answers take longer than this on average, less is sent at a time. */
  readonly answerMsMax: number;
  /**
   * If answers take so much longer than the quickest did, they queue, and the limit grows only up to
   * what is answered in `answerMsMax`. Late answers tell of a surge only when far too much has been
   * sent, and a stream can't take its messages back. While nothing queues, what is in flight may
   * wait for a unit that stands still, and must not hold up the rest.
   */
  readonly queueMs?: number;
  readonly min: number;
  readonly start: number;
  readonly max: number;
}

/**
 * Decides how much may be in flight so that answers come soon. Whatever is sent beyond that only
 * waits on the other side, where it costs memory and time.
 *
 * The limit grows with every answer that comes in time, if it is used and `queueMs` allows it, and
 * falls by as much as answers are late.
 */
export class Pace {
  readonly #options: PaceOptions;
  #limit: number;
  /** These moving averages are of the time that answers take, and of how much it varies. */
  #answerMs = 0;
  #deviationMs = 0;
  #quickestMs = Number.POSITIVE_INFINITY;
  /** A round is the time that an answer takes. The limit was this at the beginning of the last one. */
  #roundLimit = 0;
  #roundMs = Number.NEGATIVE_INFINITY;
  /** The cost of all answers, which fades so that it comes to what is answered in `answerMsMax`. */
  #recentCost = 0;
  #recentMs = Number.NEGATIVE_INFINITY;

  constructor(options: PaceOptions) {
    this.#options = options;
    this.#limit = options.start;
  }

  get limit(): number {
    return this.#limit;
  }

  get answerMs(): number {
    return this.#answerMs;
  }

  /**
   * A request that has less time left than this should not be sent, or its outcome may stay unknown.
   * The limit can double within a round, and then so does the time of answers.
   */
  get answerMsLikely(): number {
    return 2 * this.#answerMs + 4 * this.#deviationMs;
  }

  /** The answered request had `cost`, of `inFlight` in all. The limit grows only if it was used. */
  answered(cost: number, inFlight: number, tookMs: number, nowMs: number): void {
    const { answerMsMax, queueMs = Infinity, max } = this.#options;
    this.#recentCost = cost + this.#recentCost * Math.exp((this.#recentMs - nowMs) / answerMsMax);
    this.#recentMs = nowMs;
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    this.#deviationMs += (Math.abs(tookMs - this.#answerMs) - this.#deviationMs) / 16;
    this.#answerMs += (tookMs - this.#answerMs) / 16;
    if (this.#answerMs <= answerMsMax) {
      const isQueued = this.#answerMs - this.#quickestMs > queueMs;
      const mayGrow = !isQueued || this.#limit < this.#recentCost;
      if (mayGrow && 2 * inFlight >= this.#limit) this.#limit = Math.min(max, this.#limit + cost);
    } else this.#lower(Math.max(0.5, answerMsMax / this.#answerMs), nowMs);
  }

  /** Call this when the other side has too much to do. */
  refused(nowMs: number): void {
    this.#lower(0.5, nowMs);
  }

  /** Lowers the limit to at most this, until answers have come. */
  cap(limit: number): void {
    this.#limit = Math.min(this.#limit, limit);
  }

  /**
   * Lowers the limit to a share of what it was when the round began. A lowering shows its effect
   * only a round later, so several of them in one round count as the strongest alone.
   */
  #lower(share: number, nowMs: number): void {
    if (nowMs - this.#roundMs >= this.#answerMs) {
      this.#roundMs = nowMs;
      this.#roundLimit = this.#limit;
    }
    this.#limit = Math.min(this.#limit, Math.max(this.#options.min, this.#roundLimit * share));
  }
}
