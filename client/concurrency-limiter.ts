import { CALLS_PACE, Pace } from '../proto/flow/pace.ts';
import { onAbort } from './abort.ts';
import { GrpcStatus } from './connection/call-end.ts';
import { TIMER_MS_MAX } from './options.ts';
import type { Answer } from './unary.ts';

interface Waiting {
  readonly timer: NodeJS.Timeout;
  readonly forgetSignal: () => void;
  readonly settle: (isTurn: boolean) => void;
}

/**
 * Client-side backpressure: limits the calls in flight to an adaptive limit that follows the
 * response times. Further calls wait in a FIFO queue.
 */
export class ConcurrencyLimiter {
  readonly #pace = new Pace(CALLS_PACE);
  #inFlight = 0;
  readonly #waiting = new Set<Waiting>();

  /**
   * Waits for a free slot, which the caller must then `release`. Resolves to false if the signal is
   * aborted, or if no slot is free early enough for a response by `deadlineMs`, on the clock of
   * performance.now().
   */
  enter(deadlineMs: number, signal: AbortSignal): Promise<boolean> {
    if (this.#inFlight < this.#pace.limit && this.#waiting.size === 0) {
      this.#inFlight += 1;
      return Promise.resolve(true);
    }
    return new Promise((settle) => {
      const leftMs = deadlineMs - performance.now();
      const waitMs = Math.max(leftMs / 2, leftMs - this.#pace.answerMsLikely);
      const giveUp = () => this.#end(waiting, false);
      const timer = setTimeout(giveUp, within(waitMs));
      const waiting = { timer, forgetSignal: onAbort(signal, giveUp), settle };
      this.#waiting.add(waiting);
    });
  }

  /**
   * Frees a slot, and adapts the limit to the result of the attempt that was sent at `sentMs`.
   * `result` is null if nothing was sent.
   */
  leave(answer: Answer<unknown> | null, sentMs = 0): void {
    const nowMs = performance.now();
    if (answer !== null && 'value' in answer)
      this.#pace.answered(1, this.#inFlight, nowMs - sentMs, nowMs);
    else if (answer?.end.code === GrpcStatus.resourceExhausted) this.#pace.refused(nowMs);
    this.#inFlight -= 1;
    for (const waiting of this.#waiting) {
      if (this.#inFlight >= this.#pace.limit) break;
      this.#inFlight += 1;
      this.#end(waiting, true);
    }
  }

  #end(waiting: Waiting, isTurn: boolean): void {
    clearTimeout(waiting.timer);
    waiting.forgetSignal();
    this.#waiting.delete(waiting);
    waiting.settle(isTurn);
  }
}

function within(waitMs: number): number {
  return Math.min(Math.max(waitMs, 0), TIMER_MS_MAX);
}
