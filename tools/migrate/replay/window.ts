/** A rate over a shorter time would say more about a single pause than about the service. */
export const WINDOW_MS_MIN = 5_000;

export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface WindowRate extends Interval {
  readonly answered: number;
  /** The rate is undefined if the window is shorter than `WINDOW_MS_MIN`. */
  readonly perSecond: number | undefined;
}

/**
 * Every answer is in exactly one of the three windows. An answer at a border is in the later one.
 */
export interface AnswerSummary {
  /** The window from the first row that was sent to the interval. */
  readonly before: WindowRate;
  /** The interval. If it is shorter than `WINDOW_MS_MIN`, its end is moved. */
  readonly during: WindowRate;
  /** The window from the end of the interval to the end of the run. */
  readonly after: WindowRate;
}

/** Counts rows as they are sent and answered. The readings of its clock must never go down. */
export class AnswerLog {
  readonly #answerMs: number[] = [];
  readonly #answerCounts: number[] = [];
  #firstSentMs: number | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;
  #outstanding = 0;
  /**
   * While rows are outstanding, this is the time of the last answer, or of the row that ended an
   * idle time.
   */
  #waitingSinceMs = 0;
  #longestGap: Interval = { fromMs: 0, toMs: 0 };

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
   * Gives the longest time in which no answer came though rows were outstanding. It lasts until
   * `endMs` if the run ends in silence.
   */
  longestGap(endMs: number): Interval {
    return this.#outstanding === 0 ? this.#longestGap : this.#gapUntil(endMs);
  }

  summary(interval: Interval, endMs: number): AnswerSummary {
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

  #gapUntil(nowMs: number): Interval {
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
