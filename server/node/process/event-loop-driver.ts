import { performance } from 'node:perf_hooks';

export interface EventLoopDriverOptions {
  /** Gives the time of the core's next tick, on the clock of `performance.now`. */
  tickDueMs(): number;
  tick(): void;
  /** Hands the core the inputs that have asked for no turn. */
  poll(): void;
  turn(): void;
}

/**
 * Decides when the server core works: once after all inputs of an event-loop round, and when it
 * wants a tick. Each input calls `soon`, so that many inputs make one turn.
 */
export class EventLoopDriver {
  readonly #options: EventLoopDriverOptions;
  #timer: NodeJS.Timeout | undefined;
  #armedForMs = Number.POSITIVE_INFINITY;
  #immediate: NodeJS.Immediate | null = null;
  #isStopped = false;
  #turns = 0;

  constructor(options: EventLoopDriverOptions) {
    this.#options = options;
  }

  soon(): void {
    this.#immediate ??= setImmediate(this.#turn);
  }

  /** Counts the turns since the start. */
  get turns(): number {
    return this.#turns;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }

  readonly #turn = (): void => {
    this.#options.poll();
    this.#immediate = null;
    this.#turns += 1;
    this.#options.turn();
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
    this.soon();
  };
}
