import { isTraceparent } from '../../../proto/trailers.ts';
import type { LogLine } from '../../core/log-line.ts';
import { Histogram } from './histogram.ts';

/** Burst size of the token bucket that limits log lines about slow requests. */
export const SLOW_LINES_BURST = 100;
export const SLOW_LINES_PER_SECOND = 10;
/** Maximum trace ids in one log line. A slow batch with more takes several lines. */
const SLOW_TRACES_PER_LINE = 100;
/**
 * Error codes after which a client retries. Traced requests that end with one are logged, because
 * the payment may be slow overall although no single attempt is.
 */
const RETRIED = /^(outcome_unknown|unavailable|overloaded|disk_full|cancelled|rights_unknown)$/;

/**
 * The timing of a unary call, or of a stream's transfers that were booked together. Times are by
 * `performance.now()`.
 */
export interface TimedRequest {
  readonly arrivedMs: number;
  /** When the request was admitted and sent to its units, or null if it never was. */
  readonly begunMs: number | null;
  /** The number of requests that it counts as in the latency histogram. */
  readonly count: number;
  /** `ok`, or the error's code. */
  readonly outcome: string;
  /** Returns the first id in the request, for the log. Called only for a slow or failed request. */
  firstId(): string | undefined;
  traceparents(): readonly (string | undefined)[];
}

/** Measures the latency of a server's requests, commits and log syncs, and logs slow requests. */
export class Latency {
  /** Request latency by method, such as Ledger/CreateTransfers. */
  readonly requests = new Map<string, Histogram>();
  readonly commits = new Histogram();
  readonly syncs = new Histogram();
  readonly #slowMs: number;
  readonly #log: LogLine;
  #linesLeft = SLOW_LINES_BURST;
  #refilledMs = 0;
  #suppressed = 0;

  /** `slowMs` is the duration from which a request is logged as slow. 0 disables logging. */
  constructor(slowMs = 0, log: LogLine = () => {}) {
    this.#slowMs = slowMs;
    this.#log = log;
  }

  record(method: string, caller: string, request: TimedRequest, nowMs = performance.now()): void {
    const { arrivedMs, begunMs, count, outcome } = request;
    let histogram = this.requests.get(method);
    if (histogram === undefined) {
      histogram = new Histogram();
      this.requests.set(method, histogram);
    }
    histogram.add(nowMs - arrivedMs, count);
    const isSlow = nowMs - arrivedMs >= this.#slowMs;
    const isRetried =
      outcome !== 'ok' && RETRIED.test(outcome) && request.traceparents().some(isTraceparent);
    if (this.#slowMs === 0 || !(isSlow || isRetried)) return;
    const earned = ((nowMs - this.#refilledMs) * SLOW_LINES_PER_SECOND) / 1_000;
    this.#linesLeft = Math.min(SLOW_LINES_BURST, this.#linesLeft + earned);
    this.#refilledMs = nowMs;
    if (this.#linesLeft < 1) {
      this.#suppressed += count;
      return;
    }
    const fields = {
      ...{ method, caller, outcome, count, firstId: request.firstId() ?? '' },
      tookMs: Math.round(nowMs - arrivedMs),
      queuedMs: Math.round((begunMs ?? nowMs) - arrivedMs),
      workMs: Math.round(nowMs - (begunMs ?? nowMs)),
      longestCommitMs: Math.round(this.commits.longestSince(arrivedMs)),
      longestSyncMs: Math.round(this.syncs.longestSince(arrivedMs)),
    };
    const traces = [...new Set(request.traceparents().filter(isTraceparent))];
    // A large batch may overdraw the token bucket, so that none of its traces is missing.
    do {
      const traceparent = traces.splice(0, SLOW_TRACES_PER_LINE).join(' ');
      this.#log('warn', isSlow ? 'slow request' : 'failed try', {
        ...fields,
        traceparent,
        suppressed: this.#suppressed,
      });
      this.#suppressed = 0;
      this.#linesLeft -= 1;
    } while (traces.length > 0);
  }
}
