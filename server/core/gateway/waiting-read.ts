import { EvenkeelError } from '../error.ts';
import { READ_PAUSE_MS_MAX, READ_PAUSE_MS_MIN, READ_WAIT_MS_MAX } from '../limits.ts';
import type { RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';

/**
 * Interval at which a read checks its time limit. Timers can't be cancelled, so one long timer
 * would outlive the read.
 */
const WATCH_MS = 100;

/**
 * The time limit, pauses and cancellation of a read that may need several attempts. The read fails
 * with `unavailable` after READ_WAIT_MS_MAX.
 */
export class WaitingRead implements RequestHandle {
  readonly #context: ReadContext;
  readonly #begunMs: number;
  #sent: RequestHandle[] = [];
  /** Number of the current attempt. Timers of earlier attempts do nothing. */
  #attempt = 0;
  #isEnded = false;

  /**
   * Starts the time limit. `waitsFor` returns the end of the error text "the request has waited … s
   * for …".
   */
  constructor(context: ReadContext, waitsFor: () => string, fail: (error: EvenkeelError) => void) {
    this.#context = context;
    this.#begunMs = context.nowMs();
    const untilMs = this.#begunMs + READ_WAIT_MS_MAX;
    const watch = () => {
      if (this.#isEnded) return;
      if (context.nowMs() < untilMs) {
        context.later(Math.min(untilMs, context.nowMs() + WATCH_MS), watch);
        return;
      }
      const text = `unavailable: the request has waited ${READ_WAIT_MS_MAX / 1_000} s for ${waitsFor()}; ask again later`;
      this.cancel();
      fail(new EvenkeelError('unavailable', text));
    };
    watch();
  }

  /** Attaches a request, which is cancelled when the attempt or the whole read ends. */
  keep(sent: RequestHandle): void {
    this.#sent.push(sent);
  }

  /**
   * Calls back after a pause that grows with the time already waited, unless the attempt has ended
   * by then.
   */
  afterPause(then: () => void): void {
    const attempt = this.#attempt;
    const nowMs = this.#context.nowMs();
    const pauseMs = Math.min(READ_PAUSE_MS_MIN + (nowMs - this.#begunMs) / 8, READ_PAUSE_MS_MAX);
    this.#context.later(nowMs + pauseMs, () => {
      if (attempt === this.#attempt) then();
    });
  }

  /** Cancels the requests and pauses of the current attempt. */
  endAttempt(): void {
    this.#attempt += 1;
    for (const sent of this.#sent) sent.cancel();
    this.#sent = [];
  }

  /** Ends the read and stops its time limit. Must also be called when the read has succeeded. */
  cancel(): void {
    this.#isEnded = true;
    this.endAttempt();
  }
}
