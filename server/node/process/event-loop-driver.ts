import { performance } from 'node:perf_hooks';

export interface EventLoopDriverOptions {
  /**
   * Returns the time of the server core's next tick, on the clock of `performance.now`, or Infinity
   * for none.
   */
  tickDueMs(): number;
  tick(): void;
  /**
   * Called before each iteration, to hand the core the inputs that don't schedule one themselves,
   * such as finished log flushes.
   */
  poll(): void;
  iterate(): void;
}

/**
 * Drives the server core from Node's event loop. Each input calls `schedule`, so that all inputs of
 * one event-loop iteration are processed in one batch. A timer delivers the core's ticks.
 */
export class EventLoopDriver {
  readonly #options: EventLoopDriverOptions;
  #timer: NodeJS.Timeout | undefined;
  #armedForMs = Number.POSITIVE_INFINITY;
  #immediate: NodeJS.Immediate | null = null;
  #isStopped = false;
  #iterations = 0;

  constructor(options: EventLoopDriverOptions) {
    this.#options = options;
  }

  schedule(): void {
    this.#immediate ??= setImmediate(this.#iterate);
  }

  /** Number of iterations run since the start. */
  get iterations(): number {
    return this.#iterations;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }

  readonly #iterate = (): void => {
    this.#options.poll();
    this.#immediate = null;
    this.#iterations += 1;
    this.#options.iterate();
    const dueMs = this.#options.tickDueMs();
    if (dueMs === this.#armedForMs || this.#isStopped) return;
    this.#armedForMs = dueMs;
    clearTimeout(this.#timer);
    if (dueMs === Number.POSITIVE_INFINITY) return;
    this.#timer = setTimeout(this.#tick, Math.max(1, Math.ceil(dueMs - performance.now())));
  };

  readonly #tick = (): void => {
    this.#armedForMs = Number.POSITIVE_INFINITY;
    this.#options.tick();
    this.schedule();
  };
}
