import { FLIGHTS_KEPT_MAX, RETRY_AWAITED_MS } from './limits.ts';

interface Flight {
  readonly result: Promise<unknown>;
  readonly aborter: AbortController;
  callers: number;
  timer?: NodeJS.Timeout;
}

/**
 * Deduplicates slow operations (single flight): a client's retry joins the attempt in progress, so
 * work that outlasts the client's timeout still finishes. Results are not cached.
 *
 * Don't use it for registry changes: a change whose caller has disconnected must not be applied
 * after that caller's next one.
 */
export class SingleFlight {
  readonly #running = new Map<string, Flight>();

  /**
   * Runs `work`, or joins the run in progress for an equal `request`, whose JSON must contain
   * everything that the result depends on. Rejects once `signal` is aborted.
   */
  async join<T>(
    request: unknown,
    signal: AbortSignal,
    work: (ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const key = JSON.stringify(request);
    const one = this.#running.get(key) ?? this.#begin(key, work);
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const leave = (): void => {
      reject(signal.reason);
      one.callers -= 1;
      if (one.callers > 0) return;
      if (this.#running.size > FLIGHTS_KEPT_MAX) one.aborter.abort();
      else one.timer = setTimeout(() => one.aborter.abort(), RETRY_AWAITED_MS).unref();
    };
    one.callers += 1;
    clearTimeout(one.timer);
    signal.addEventListener('abort', leave);
    one.result.then(resolve, reject);
    return promise.finally(() => signal.removeEventListener('abort', leave)) as Promise<T>;
  }

  #begin(key: string, work: (ended: AbortSignal) => Promise<unknown>): Flight {
    const aborter = new AbortController();
    const forget = (): void => {
      clearTimeout(one.timer);
      if (this.#running.get(key) === one) this.#running.delete(key);
    };
    const one: Flight = { result: work(aborter.signal).finally(forget), aborter, callers: 0 };
    // Cancelled work may never settle.
    aborter.signal.addEventListener('abort', forget);
    this.#running.set(key, one);
    return one;
  }
}
