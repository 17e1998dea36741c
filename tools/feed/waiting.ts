import { setMaxListeners } from 'node:events';
import { RETRY_MS_MAX, RETRY_MS_MIN } from './limits.ts';

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Condition().wait(signal, ms);
}

export function retryMs(failures: number): number {
  return Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** (failures - 1));
}

/** A condition variable: `notifyAll` wakes all waiters, which then recheck their conditions. */
export class Condition {
  readonly #waiting = new Set<() => void>();

  /** Resolves at the next `notifyAll`, after `ms`, or when `signal` is aborted. */
  wait(signal: AbortSignal, ms = Infinity): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        signal.removeEventListener('abort', wake);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = ms === Infinity ? undefined : setTimeout(wake, ms);
      signal.addEventListener('abort', wake);
      this.#waiting.add(wake);
    });
  }

  notifyAll(): void {
    for (const wake of this.#waiting) wake();
  }
}

/**
 * Returns an `AbortController` that is aborted with `parent`. Abort it when done, to remove its
 * listener from the parent.
 */
export function childOf(parent: AbortSignal): AbortController {
  const child = new AbortController();
  setMaxListeners(0, child.signal);
  if (parent.aborted) child.abort();
  else parent.addEventListener('abort', () => child.abort(), { signal: child.signal });
  return child;
}

/** Limits the number of concurrent tasks to `count`, and admits waiting tasks in FIFO order. */
export class Semaphore {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  async take<T>(work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }
}
