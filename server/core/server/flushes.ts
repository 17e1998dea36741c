import type { Log, LogError } from '../log/log.ts';
import { type AfterFlush, FlushNeed } from '../replication/group.ts';

/** A flush that has seen so many ticks has lasted for a whole one at least. */
const SLOW_TICKS = 2;
/** For so many ticks after a flush has begun, the mark of the next one may stand for its closing mark. */
const CLOSING_TICKS = 4;

export interface FlushesOptions {
  /** The disk has begun to make something durable, or has ended it. */
  started(): void;
  ended(): void;
  /** The flush is durable, so these steps and callbacks may run. */
  flushed(steps: readonly AfterFlush[], callbacks: readonly (() => void)[]): void;
  /** A sync has failed, so nothing that rests on it may ever be said. */
  failed(error: LogError | Error): void;
}

/**
 * Makes the log durable, one flush at a time, and holds back what groups want to say until the
 * flush that makes it true.
 */
export class Flushes {
  readonly #log: Log;
  readonly #options: FlushesOptions;
  /** Steps that run after the next flush. */
  #steps: AfterFlush[] = [];
  #callbacks: (() => void)[] = [];
  #need: number = FlushNeed.none;
  #ticksSinceStart = 0;
  #isUnawaited = false;

  constructor(log: Log, options: FlushesOptions) {
    this.#log = log;
    this.#options = options;
  }

  /**
   * True while a flush is under way that will probably end soon. Nothing may wait for a slow one,
   * since the other replicas can commit without this disk.
   */
  get isWorthWaitingFor(): boolean {
    return this.#log.flushing && this.#ticksSinceStart < SLOW_TICKS;
  }

  tick(): void {
    this.#ticksSinceStart += 1;
    if (this.#ticksSinceStart === CLOSING_TICKS && this.#need === FlushNeed.none)
      this.#log.withdrawFlush();
  }

  /** True while a flush is started that makes nothing possible before a peer has acknowledged too. */
  get isUnawaited(): boolean {
    return this.#isUnawaited;
  }

  /** True while a flush takes so long that the disk must be watched in each tick. */
  get isSlow(): boolean {
    return this.#log.flushing && this.#ticksSinceStart >= CLOSING_TICKS;
  }

  /** The ticks before this many have passed have no work. */
  get ticksToSleep(): number {
    const left = CLOSING_TICKS - this.#ticksSinceStart;
    const isFollowed = this.#need !== FlushNeed.none && !this.#log.flushing;
    return left > 0 && !isFollowed ? left : Number.POSITIVE_INFINITY;
  }

  runAfter(step: AfterFlush): void {
    this.#steps.push(step);
  }

  /** Something was written that must become durable. */
  request(need: number = FlushNeed.now): void {
    this.#need = Math.max(this.#need, need);
  }

  /** A flush that was put off is wanted now. Call this with each heartbeat, if not before. */
  hurry(): void {
    if (this.#need === FlushNeed.later) this.#need = FlushNeed.now;
  }

  /** `done` is called once all that was written so far is durable. */
  requestAndThen(done: () => void): void {
    this.#callbacks.push(done);
    this.request();
  }

  /** Call this once a turn. */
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
      // Steps that came meanwhile and need no sync of their own have waited for this flush only,
      // and no other may come.
      if (this.#need === FlushNeed.none) steps.push(...this.#steps.splice(0));
      this.#options.flushed(steps, callbacks);
    });
    this.#isUnawaited = false;
    this.#log.announceFlush();
  }
}
