import { RETRY_AWAITED_MS, TRIES_KEPT_MAX } from './limits.ts';

interface Try {
  readonly result: Promise<unknown>;
  readonly ending: AbortController;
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
export class Tries {
  readonly #running = new Map<string, Try>();

  /**
   * Runs `work`, or joins the run in progress for an equal `request`, whose JSON must contain
   * everything that the result depends on. Rejects once `signal` is aborted.
   */
  async join<T>(
    asked: unknown,
    left: AbortSignal,
    work: (ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    left.throwIfAborted();
    const key = JSON.stringify(asked);
    const one = this.#running.get(key) ?? this.#begin(key, work);
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const leave = (): void => {
      reject(left.reason);
      one.callers -= 1;
      if (one.callers > 0) return;
      if (this.#running.size > TRIES_KEPT_MAX) one.ending.abort();
      else one.timer = setTimeout(() => one.ending.abort(), RETRY_AWAITED_MS).unref();
    };
    one.callers += 1;
    clearTimeout(one.timer);
    left.addEventListener('abort', leave);
    one.result.then(resolve, reject);
    return promise.finally(() => left.removeEventListener('abort', leave)) as Promise<T>;
  }

  #begin(key: string, work: (ended: AbortSignal) => Promise<unknown>): Try {
    const ending = new AbortController();
    const forget = (): void => {
      clearTimeout(one.timer);
      if (this.#running.get(key) === one) this.#running.delete(key);
    };
    const one: Try = { result: work(ending.signal).finally(forget), ending, callers: 0 };
    // Cancelled work may never settle.
    ending.signal.addEventListener('abort', forget);
    this.#running.set(key, one);
    return one;
  }
}
