import { overloaded } from '../../core/gateway/admission.ts';
import type { Authority } from './authority.ts';
import type { Caller } from './caller.ts';
import { RATE_LIMIT_POLL_MS } from './limits.ts';

/** The per-caller limits on transfers per second that grants impose on this server. */
export class RateLimits {
  readonly #authority: Pick<Authority, 'rightsOf'>;
  /**
   * The rate limit of each caller name. Bounded, because only names with a limited grant are added.
   */
  readonly #byName = new Map<string, RateLimit>();
  /** By caller name, the groups in the token that it presented last. */
  readonly #groups = new Map<string, readonly string[]>();

  constructor(authority: Pick<Authority, 'rightsOf'>) {
    this.#authority = authority;
  }

  /**
   * Returns the caller's rate limit, or null if it has none. Throws if the caller is no longer
   * authorized.
   */
  of(caller: Caller): RateLimit | null {
    if (caller.rights().transfersPerSecond === 0) return null;
    const { name, groups } = caller;
    this.#groups.set(name, groups);
    let limit = this.#byName.get(name);
    if (limit === undefined) {
      const rights = () => this.#authority.rightsOf(name, this.#groups.get(name));
      limit = new RateLimit(name, () => rights().transfersPerSecond);
      this.#byName.set(name, limit);
    }
    return limit;
  }
}

interface WaitingMessage {
  readonly stream: object;
  readonly transfers: number;
  /**
   * The rate limiter's running total of transfers released in batches, when this message began to
   * wait. Its growth since then is the number of batched transfers that the message waited behind.
   */
  readonly since: number;
}

/**
 * A token bucket for one caller's transfers, with a capacity of 1 second's worth. While tokens
 * remain, a request of any size may start and drive the bucket negative, so large requests never
 * starve.
 */
export class RateLimit {
  readonly #name: string;
  /** Returns the current limit in transfers per second, or 0 once the limit is removed. */
  readonly #perSecond: () => number;
  /** Tokens in the bucket, in transfers. Negative after a large request. */
  #tokens = Number.POSITIVE_INFINITY;
  #filledMs = performance.now();
  /**
   * Stream messages that wait for tokens, oldest first, keyed by callback. At most one per stream.
   */
  readonly #waiting = new Map<() => void, WaitingMessage>();
  /**
   * Running total of the transfers released from the wait queue in batches (messages of more than
   * one transfer). Used to compensate the streams that waited behind them.
   */
  #batchedTransfers = 0;
  /**
   * For each stream, how many more transfers it may send without queueing. If streams simply took
   * turns, one that sends single transfers would starve next to one that sends batches. So a stream
   * is credited with the batched transfers that it waited behind, up to 1 second's worth.
   */
  readonly #credit = new WeakMap<object, number>();
  /**
   * Whether waiting streams go before the next unary call. Unary calls don't queue, so they would
   * otherwise take every token before a waiting stream is polled.
   */
  #streamsGoFirst = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(name: string, perSecond: () => number) {
    this.#name = name;
    this.#perSecond = perSecond;
  }

  /** Throws `overloaded` unless a unary call may `take` tokens now. */
  check(): void {
    if (this.#hasTokens() && !(this.#streamsGoFirst && this.#waiting.size > 0)) return;
    const limit = `its grant's limit of ${this.#perSecond()} transfers a second on this server`;
    throw overloaded(`${this.#name} is over ${limit}`);
  }

  take(transfers: number): void {
    this.#tokens -= transfers;
    this.#streamsGoFirst = true;
  }

  /**
   * Takes tokens for a stream's message and calls `go`, either at once or after queueing fairly
   * behind the caller's other streams.
   */
  takeWhenReady(stream: object, transfers: number, go: () => void): void {
    const rest = (this.#credit.get(stream) ?? 0) - transfers;
    if (rest >= 0 && this.#waiting.size > 0) {
      this.#credit.set(stream, rest);
      this.#tokens -= transfers;
      go();
      return;
    }
    this.#waiting.set(go, { stream, transfers, since: this.#batchedTransfers });
    if (this.#waiting.size === 1) this.#release();
  }

  /** Removes the message that `takeWhenReady` queued with this callback. */
  cancel(go: () => void): void {
    this.#waiting.delete(go);
  }

  #release(): void {
    for (const [go, { stream, transfers, since }] of this.#waiting) {
      if (!this.#hasTokens()) break;
      this.#waiting.delete(go);
      this.#tokens -= transfers;
      this.#credit.set(
        stream,
        Math.min(this.#batchedTransfers - since, this.#perSecond()) - transfers,
      );
      if (transfers > 1) this.#batchedTransfers += transfers;
      this.#streamsGoFirst = false;
      go();
    }
    if (this.#waiting.size === 0 || this.#timer !== null) return;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#release();
    }, RATE_LIMIT_POLL_MS).unref();
  }

  #hasTokens(): boolean {
    const perSecond = this.#perSecond();
    if (perSecond === 0) return true;
    const nowMs = performance.now();
    this.#tokens = Math.min(
      perSecond,
      this.#tokens + (perSecond * (nowMs - this.#filledMs)) / 1_000,
    );
    this.#filledMs = nowMs;
    return this.#tokens >= 1;
  }
}
