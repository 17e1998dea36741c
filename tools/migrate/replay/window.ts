/**
 * Shortest window for which a rate is reported. A shorter one would reflect a single pause rather
 * than the throughput.
 */
export const WINDOW_MS_MIN = 5_000;

export interface ReplayInterval {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface WindowRate extends ReplayInterval {
  readonly answered: number;
  /** Responses per second. Undefined if the window is shorter than `WINDOW_MS_MIN`. */
  readonly perSecond: number | undefined;
}

/**
 * Throughput before, during and after an interval such as an outage. Each response is in exactly
 * one window, and one on a boundary is in the later window.
 */
export interface ThroughputSummary {
  /** The window from the first row sent to the start of the interval. */
  readonly before: WindowRate;
  /** The interval itself, extended to `WINDOW_MS_MIN` if it is shorter. */
  readonly during: WindowRate;
  /** The window from the end of `during` to the end of the run. */
  readonly after: WindowRate;
}

/**
 * Records when rows are sent and answered, to compute throughput and the longest stall. The times
 * passed in must never decrease.
 */
export class ThroughputLog {
  readonly #answerMs: number[] = [];
  readonly #answerCounts: number[] = [];
  #firstSentMs: number | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;
  #outstanding = 0;
  /**
   * Start of the current wait for a response: the time of the last response, or of the send that
   * ended an idle period.
   */
  #waitingSinceMs = 0;
  #longestGap: ReplayInterval = { fromMs: 0, toMs: 0 };

  sent(nowMs: number, count: number): void {
    this.#advance(nowMs, count);
    this.#firstSentMs ??= nowMs;
    if (this.#outstanding === 0) this.#waitingSinceMs = nowMs;
    this.#outstanding += count;
  }

  answered(nowMs: number, count: number): void {
    if (count > this.#outstanding) {
      throw new RangeError(`${count} rows answered of ${this.#outstanding} outstanding`);
    }
    this.#advance(nowMs, count);
    this.#longestGap = this.#gapUntil(nowMs);
    this.#answerMs.push(nowMs);
    this.#answerCounts.push(count);
    this.#outstanding -= count;
    this.#waitingSinceMs = nowMs;
  }

  get outstanding(): number {
    return this.#outstanding;
  }

  /**
   * Returns the longest interval without a response while rows were in flight. If rows are still in
   * flight, the current wait counts until `endMs`.
   */
  longestGap(endMs: number): ReplayInterval {
    return this.#outstanding === 0 ? this.#longestGap : this.#gapUntil(endMs);
  }

  summary(interval: ReplayInterval, endMs: number): ThroughputSummary {
    if (!(interval.fromMs <= interval.toMs)) {
      throw new RangeError(`an interval from ${interval.fromMs} to ${interval.toMs} ms ends early`);
    }
    if (!(endMs >= this.#lastMs)) {
      throw new RangeError(
        `the run's end, ${endMs} ms, is before its last event, ${this.#lastMs} ms`,
      );
    }
    const startMs = Math.min(this.#firstSentMs ?? interval.fromMs, interval.fromMs);
    const duringEndMs = Math.max(interval.toMs, interval.fromMs + WINDOW_MS_MIN);
    const answeredBefore = this.#answeredUntil(interval.fromMs);
    const answeredUntilAfter = this.#answeredUntil(duringEndMs);
    const answeredAll = this.#answeredUntil(Number.POSITIVE_INFINITY);
    const splitMs = Math.min(duringEndMs, endMs);
    return {
      before: rate(startMs, interval.fromMs, answeredBefore),
      during: rate(interval.fromMs, splitMs, answeredUntilAfter - answeredBefore),
      after: rate(splitMs, endMs, answeredAll - answeredUntilAfter),
    };
  }

  #answeredUntil(endMs: number): number {
    let answered = 0;
    for (let i = 0; i < this.#answerMs.length && this.#answerMs[i]! < endMs; i += 1) {
      answered += this.#answerCounts[i]!;
    }
    return answered;
  }

  #gapUntil(nowMs: number): ReplayInterval {
    const longestMs = this.#longestGap.toMs - this.#longestGap.fromMs;
    const isLonger = nowMs - this.#waitingSinceMs > longestMs;
    return isLonger ? { fromMs: this.#waitingSinceMs, toMs: nowMs } : this.#longestGap;
  }

  #advance(nowMs: number, count: number): void {
    if (!(nowMs >= this.#lastMs)) {
      throw new RangeError(`time went back from ${this.#lastMs} to ${nowMs} ms`);
    }
    if (!Number.isSafeInteger(count) || count < 1) {
      throw new RangeError(`not a count of rows: ${count}`);
    }
    this.#lastMs = nowMs;
  }
}

function rate(fromMs: number, toMs: number, answered: number): WindowRate {
  const lengthMs = toMs - fromMs;
  const perSecond = lengthMs < WINDOW_MS_MIN ? undefined : (answered * 1_000) / lengthMs;
  return { fromMs, toMs, answered, perSecond };
}
