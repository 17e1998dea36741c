import { isTraceparent } from '../../../proto/trailers.ts';
import type { LogLine } from '../../core/log-line.ts';
import { Histogram } from './histogram.ts';

/** So many lines about slow requests are written at once, and then so many in a second. */
export const SLOW_LINES_BURST = 100;
export const SLOW_LINES_PER_SECOND = 10;
/** A batch with more traces takes several lines. */
const SLOW_TRACES_PER_LINE = 100;
/** A client asks again after these, so its payment may be slow although no try is. */
const RETRIED = /^(outcome_unknown|unavailable|overloaded|disk_full|cancelled|rights_unknown)$/;

/** A unary call, or transfers of a stream that were booked together. Times are those of `performance.now`. */
export interface TimedRequest {
  readonly arrivedMs: number;
  /** It was admitted, and sent to its units, at this time. It is null if it never was. */
  readonly begunMs: number | null;
  /** It counts as so many requests. */
  readonly count: number;
  /** This is `ok`, or the error's code. */
  readonly outcome: string;
  /** These two are asked only for a request that is slow or has failed. */
  firstId(): string | undefined;
  traceparents(): readonly (string | undefined)[];
}

/** Measures a server's requests, commits and syncs, and logs the requests that were slow. */
export class Latency {
  /** By method, such as Ledger/CreateTransfers. */
  readonly requests = new Map<string, Histogram>();
  readonly commits = new Histogram();
  readonly syncs = new Histogram();
  readonly #slowMs: number;
  readonly #log: LogLine;
  #linesLeft = SLOW_LINES_BURST;
  #refilledMs = 0;
  #suppressed = 0;

  /** With a `slowMs` of 0 nothing is logged. */
  constructor(slowMs = 0, log: LogLine = () => {}) {
    this.#slowMs = slowMs;
    this.#log = log;
  }

  ended(method: string, caller: string, request: TimedRequest, nowMs = performance.now()): void {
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
    // The lines of a large batch are paid for afterwards, so that none of its traces is missing.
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
