import { RETRY_AWAITED_MS, TRIES_KEPT_MAX } from './limits.ts';

interface Try {
  readonly result: Promise<unknown>;
  readonly ending: AbortController;
  callers: number;
  timer?: NodeJS.Timeout;
}

/**
 * Lets the retry of a slow call join its first try, so that work which outlasts a client's timeout
 * still ends. No result is kept afterwards. Changes of the registry don't belong here: one whose
 * caller has left must not come after what that caller does next.
 */
export class Tries {
  readonly #running = new Map<string, Try>();

  /** `asked` must hold, as JSON, all that the result depends on. Rejects once the caller has `left`. */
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
    // Work that is cancelled may never settle.
    ending.signal.addEventListener('abort', forget);
    this.#running.set(key, one);
    return one;
  }
}
