/**
 * The settings of the adaptive limit on a client's streamed transfers. Its maximum is the client's
 * `maxInFlight`.
 */
export const STREAM_LIMIT = { answerMsMax: 500, queueMs: 125, min: 16, start: 1_024 } as const;
/** The settings of the adaptive limit on a client's concurrent unary calls. */
export const CALLS_LIMIT = { answerMsMax: 1_000, min: 1, start: 8, max: 1_000 } as const;

export interface LimitOptions {
  /** The latency target. The limit shrinks while the average response time is above it. */
  readonly answerMsMax: number;
  /**
   * How far the average response time may exceed the fastest before requests count as queueing. The
   * limit then grows only up to what is answered within `answerMsMax`. Unlimited by default.
   *
   * This stops a surge early: latency passes the target only when far too much has been sent, and a
   * stream can't take its messages back. Without queueing the limit grows freely, because what is
   * in flight may be waiting for one stalled unit, and must not hold up the rest.
   */
  readonly queueMs?: number;
  readonly min: number;
  readonly start: number;
  readonly max: number;
}

/**
 * An adaptive concurrency limit, for backpressure: decides how much may be in flight so that
 * responses stay fast. Anything beyond that would only queue at the receiver, where it costs memory
 * and time.
 *
 * It is a latency-driven variant of AIMD. Each timely response adds its cost to the limit, which
 * can thus double in a round trip, as in TCP slow start. Late responses or a refusal cut it
 * multiplicatively, by at most half in a round trip.
 */
export class AdaptiveLimit {
  readonly #options: LimitOptions;
  #limit: number;
  /** The exponentially weighted moving average of the response time. */
  #answerMs = 0;
  /** The moving average of the response time's absolute deviation from its mean. */
  #deviationMs = 0;
  #quickestMs = Number.POSITIVE_INFINITY;
  /**
   * The limit when the current round of decreases began. A round lasts one average response time.
   */
  #roundLimit = 0;
  #roundMs = Number.NEGATIVE_INFINITY;
  /**
   * The cost of recent responses, decaying exponentially, so that it approximates what is answered
   * within `answerMsMax`.
   */
  #recentCost = 0;
  #recentMs = Number.NEGATIVE_INFINITY;

  constructor(options: LimitOptions) {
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
   * A high estimate of the response time. A request with less time left should not be sent, or its
   * outcome may stay unknown. The mean counts twice, because the limit can double within a round
   * trip, and the latency with it.
   */
  get answerMsLikely(): number {
    return 2 * this.#answerMs + 4 * this.#deviationMs;
  }

  /**
   * Adapts the limit to a response that took `tookMs`. `cost` is the request's weight, and
   * `inFlight` the total weight in flight. The limit grows only while at least half of it is used.
   */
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

  /** Halves the limit, because the receiver has refused a request as overloaded. */
  refused(nowMs: number): void {
    this.#lower(0.5, nowMs);
  }

  /** Lowers the limit to at most `limit`, even below `min`. It grows again with responses. */
  cap(limit: number): void {
    this.#limit = Math.min(this.#limit, limit);
  }

  /**
   * Lowers the limit to `ratio` of its value at the start of the round trip. A decrease shows its
   * effect only a round trip later, so only the strongest one in a round counts.
   */
  #lower(ratio: number, nowMs: number): void {
    if (nowMs - this.#roundMs >= this.#answerMs) {
      this.#roundMs = nowMs;
      this.#roundLimit = this.#limit;
    }
    this.#limit = Math.min(this.#limit, Math.max(this.#options.min, this.#roundLimit * ratio));
  }
}
