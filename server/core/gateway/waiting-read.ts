import { EvenkeelError } from '../error.ts';
import { READ_PAUSE_MS_MAX, READ_PAUSE_MS_MIN, READ_WAIT_MS_MAX } from '../limits.ts';
import type { RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';

/** What is delayed can't be taken back, so the time limit is looked at in steps of this length. */
const WATCH_MS = 100;

/** A read that may have to ask several times. It fails once it has taken READ_WAIT_MS_MAX. */
export class WaitingRead implements RequestHandle {
  readonly #context: ReadContext;
  readonly #begunMs: number;
  #sent: RequestHandle[] = [];
  /** Counts the attempts, so that the pauses of an earlier one come to nothing. */
  #attempt = 0;
  #isEnded = false;

  /** `waitsFor` tells what the read is waiting for, and completes "the read has waited for". */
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
      const text = `unavailable: the read has waited ${READ_WAIT_MS_MAX / 1_000} s for ${waitsFor()}; ask again later`;
      this.cancel();
      fail(new EvenkeelError('unavailable', text));
    };
    watch();
  }

  /** The request is cancelled with the read, or with its attempt. */
  keep(sent: RequestHandle): void {
    this.#sent.push(sent);
  }

  /** Calls back after a pause that grows with the wait, unless the attempt has ended by then. */
  afterPause(then: () => void): void {
    const attempt = this.#attempt;
    const nowMs = this.#context.nowMs();
    const pauseMs = Math.min(READ_PAUSE_MS_MIN + (nowMs - this.#begunMs) / 8, READ_PAUSE_MS_MAX);
    this.#context.later(nowMs + pauseMs, () => {
      if (attempt === this.#attempt) then();
    });
  }

  /** Cancels all requests and pauses that are under way. */
  endAttempt(): void {
    this.#attempt += 1;
    for (const sent of this.#sent) sent.cancel();
    this.#sent = [];
  }

  /** Must also be called when the read has its answer. */
  cancel(): void {
    this.#isEnded = true;
    this.endAttempt();
  }
}
