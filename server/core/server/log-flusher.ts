import type { Log, LogError } from '../log/log.ts';
import { type AfterFlush, FlushNeed } from '../replication/group.ts';

/**
 * Number of ticks after which a running flush counts as slow. It has then lasted at least one full
 * tick.
 */
const SLOW_TICKS = 2;
/**
 * The log records on disk that a flush has completed, either with the next flush or by an extra
 * write. The extra write is made only if no flush has followed this many ticks after the last one
 * started.
 */
const CLOSING_TICKS = 4;

export interface LogFlusherOptions {
  /** Called when a flush starts, so that the health check can time it. */
  started(): void;
  ended(): void;
  /** Called when a flush is durable, with the deferred actions and callbacks that may now run. */
  flushed(steps: readonly AfterFlush[], callbacks: readonly (() => void)[]): void;
  /** Called when a flush has failed. Nothing that depends on it may ever be sent. */
  failed(error: LogError | Error): void;
}

/**
 * Group commit for the shared log: runs one flush at a time, and holds back the groups' votes and
 * acknowledgements until the flush that covers them is durable.
 */
export class LogFlusher {
  readonly #log: Log;
  readonly #options: LogFlusherOptions;
  /** Deferred actions that run after the next flush. */
  #steps: AfterFlush[] = [];
  #callbacks: (() => void)[] = [];
  #need: number = FlushNeed.none;
  #ticksSinceStart = 0;
  #isUnawaited = false;

  constructor(log: Log, options: LogFlusherOptions) {
    this.#log = log;
    this.#options = options;
  }

  /**
   * Whether a flush is running that will probably end soon. Nothing should wait for a slow one,
   * because the other replicas can commit without this disk.
   */
  get isWorthWaitingFor(): boolean {
    return this.#log.flushing && this.#ticksSinceStart < SLOW_TICKS;
  }

  tick(): void {
    this.#ticksSinceStart += 1;
    if (this.#ticksSinceStart === CLOSING_TICKS && this.#need === FlushNeed.none)
      this.#log.withdrawFlush();
  }

  /**
   * Whether the completion of the log flush being started is not urgent, because nothing in it can
   * commit before a peer has acknowledged it too. Valid only during the call that starts the flush.
   */
  get isUnawaited(): boolean {
    return this.#isUnawaited;
  }

  /**
   * Whether the running flush has taken so long that the disk's health must be checked in every
   * tick.
   */
  get isSlow(): boolean {
    return this.#log.flushing && this.#ticksSinceStart >= CLOSING_TICKS;
  }

  /**
   * Number of ticks that the server may sleep before it must make the extra write that records the
   * last flush's completion. Infinity if no such write is pending.
   */
  get ticksToSleep(): number {
    const left = CLOSING_TICKS - this.#ticksSinceStart;
    const isFollowed = this.#need !== FlushNeed.none && !this.#log.flushing;
    return left > 0 && !isFollowed ? left : Number.POSITIVE_INFINITY;
  }

  runAfter(step: AfterFlush): void {
    this.#steps.push(step);
  }

  /**
   * Requests a log flush. `need` says how soon: by the next heartbeat (`FlushNeed.later`), or at
   * once.
   */
  request(need: number = FlushNeed.now): void {
    this.#need = Math.max(this.#need, need);
  }

  /**
   * Makes a flush that was requested as not urgent (`FlushNeed.later`) due now. Call it at least
   * with every heartbeat.
   */
  hurry(): void {
    if (this.#need === FlushNeed.later) this.#need = FlushNeed.now;
  }

  /** Requests a flush, and calls `done` once everything written so far is durable. */
  requestAndThen(done: () => void): void {
    this.#callbacks.push(done);
    this.request();
  }

  /** Starts a flush if one is due and none is running. Call it once per event-loop iteration. */
  startIfRequested(): void {
    if (this.#need === FlushNeed.now && !this.#log.flushing) this.start();
  }

  start(): void {
    const steps = this.#steps;
    const callbacks = this.#callbacks.splice(0);
    this.#steps = [];
    this.#need = FlushNeed.none;
    this.#ticksSinceStart = 0;
    this.#options.started();
    this.#isUnawaited =
      callbacks.length === 0 &&
      steps.length > 0 &&
      steps.every((step) => step.group.awaitsPeer(step));
    this.#log.flush((error) => {
      this.#options.ended();
      if (error !== null) {
        this.#options.failed(error);
        return;
      }
      // Actions that were deferred meanwhile and need no sync of their own were waiting only for
      // this flush, and no other may follow.
      if (this.#need === FlushNeed.none) steps.push(...this.#steps.splice(0));
      this.#options.flushed(steps, callbacks);
    });
    this.#isUnawaited = false;
    this.#log.announceFlush();
  }
}
