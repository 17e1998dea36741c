import { invariant } from '../../../consensus/invariant.ts';
import {
  IN_FLIGHT_MS_MAX,
  IN_FLIGHT_MS_MIN,
  IN_FLIGHT_WAITED_SHARE,
  PRIORITY_PAUSE_MS_MAX,
  PRIORITY_STALLED_MS,
  PROMPT_ROUNDS_MAX,
  ROUND_SENDS_PER_RESULT,
  ROUND_SIZE_MIN,
  UNDECIDED_MS_MAX,
} from '../limits.ts';
import type { RetryState } from './retry-state.ts';

/**
 * The retry policy of one write request: how many items (single events or whole chains) each round
 * sends, and whether the next round begins at once, after an exponential backoff, or never.
 */
export class RoundSchedule {
  readonly #retries: RetryState;
  /**
   * Limits how much a retry resends, in single events or linked chains. Each send uses up 1, and
   * each final result earns more. At 0, a retry sends only ROUND_SIZE_MIN. Transfers that each wait
   * for the one before need an attempt each, and resending all the rest every time would be
   * quadratic.
   */
  #sendBudget: number;
  /** Monotonic time of the request's start, or of the last round that made progress. */
  #lastProgressMs: number;
  /**
   * Number of consecutive attempts in which no account or transfer got a final result. The exponent
   * of the backoff.
   */
  #idleRounds = 0;
  /**
   * Whether the current round sends only the first unfinished event or chain, to break a livelock
   * among the request's own events.
   */
  #isSolo = false;

  constructor(retries: RetryState, items: number, nowMs: number) {
    this.#retries = retries;
    this.#sendBudget = items * ROUND_SENDS_PER_RESULT;
    this.#lastProgressMs = nowMs;
  }

  /**
   * Starts an attempt (round), and returns how many of the request's `unfinished` events it may
   * send, from the first on. A linked chain counts as 1.
   *
   * Two transfers of one request can livelock: the later one blocks the earlier one in one unit,
   * and yields to it in another. So after every fourth attempt without a result, only the first
   * event is sent. It stays alone for as long as the units answer with corrections, such as a
   * better guess of a balancing amount.
   */
  beginRound(unfinished: number): number {
    invariant(unfinished > 0, 'a round begins with nothing to send');
    const staysSolo = this.#isSolo && this.#retries.wasCorrected;
    this.#isSolo = this.#idleRounds > 0 && (staysSolo || this.#idleRounds % 4 === 0);
    const size = this.#isSolo
      ? 1
      : Math.min(unfinished, Math.max(ROUND_SIZE_MIN, this.#sendBudget));
    this.#sendBudget = Math.max(0, this.#sendBudget - size);
    return size;
  }

  /**
   * Decides whether to retry at once, back off or give up, after a round of sends in which
   * `finished` events or chains got their result and others did not.
   */
  endRound(finished: number, nowMs: number): 'retryNow' | 'backOff' | 'timeOut' {
    const { isConverging, wasCorrected, metUndecided } = this.#retries;
    this.#sendBudget += finished * ROUND_SENDS_PER_RESULT;
    this.#idleRounds = finished > 0 ? 0 : this.#idleRounds + 1;
    const isProgress = finished > 0 || isConverging;
    if (isProgress) this.#lastProgressMs = nowMs;
    if (isProgress || (wasCorrected && this.#idleRounds <= PROMPT_ROUNDS_MAX)) return 'retryNow';
    return metUndecided && nowMs - this.#lastProgressMs >= UNDECIDED_MS_MAX ? 'timeOut' : 'backOff';
  }

  /**
   * Returns the pause before the next round: exponential backoff, with jitter from a random u32.
   */
  backoffMs(nowMs: number, random: number): number {
    invariant(this.#idleRounds > 0, 'a request backs off after a round with results');
    const waitedMs = nowMs - this.#lastProgressMs;
    const doubled = Math.min(IN_FLIGHT_MS_MAX, IN_FLIGHT_MS_MIN * 2 ** (this.#idleRounds - 1));
    // A contended account may be reserved for this request, which then pauses briefly, because
    // others wait for it. A request that has yielded costs 3 log entries and an audit record per
    // attempt, so it pauses longer.
    const mayHavePriority = this.#retries.waitsInFirstUnit && waitedMs < PRIORITY_STALLED_MS;
    const pauseMs = mayHavePriority
      ? Math.min(doubled, PRIORITY_PAUSE_MS_MAX)
      : Math.max(doubled, waitedMs * IN_FLIGHT_WAITED_SHARE);
    // Up to 50 % of jitter keeps two requests that yield to each other from colliding for ever.
    return pauseMs * (1 + random / 2 ** 33);
  }
}
