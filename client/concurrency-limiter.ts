import { AdaptiveLimit, CALLS_LIMIT } from '../proto/flow/adaptive-limit.ts';
import { onAbort } from './abort.ts';
import { GrpcStatus, type TryResult } from './connection/call-end.ts';
import { TIMER_MS_MAX } from './options.ts';

interface Waiter {
  readonly timer: NodeJS.Timeout;
  readonly forgetSignal: () => void;
  readonly settle: (isAdmitted: boolean) => void;
}

/**
 * Client-side backpressure: limits the calls in flight to an adaptive limit that follows the
 * response times. Further calls wait in a FIFO queue.
 */
export class ConcurrencyLimiter {
  readonly #window = new AdaptiveLimit(CALLS_LIMIT);
  #inFlight = 0;
  readonly #waiting = new Set<Waiter>();

  /**
   * Waits for a free slot, which the caller must then `release`. Resolves to false if the signal is
   * aborted, or if no slot is free early enough for a response by `deadlineMs`, on the clock of
   * performance.now().
   */
  acquire(deadlineMs: number, signal: AbortSignal): Promise<boolean> {
    if (this.#inFlight < this.#window.limit && this.#waiting.size === 0) {
      this.#inFlight += 1;
      return Promise.resolve(true);
    }
    return new Promise((settle) => {
      const leftMs = deadlineMs - performance.now();
      const waitMs = Math.max(leftMs / 2, leftMs - this.#window.answerMsLikely);
      const giveUp = () => this.#end(waiting, false);
      const timer = setTimeout(giveUp, clampMs(waitMs));
      const waiting = { timer, forgetSignal: onAbort(signal, giveUp), settle };
      this.#waiting.add(waiting);
    });
  }

  /**
   * Frees a slot, and adapts the limit to the result of the attempt that was sent at `sentMs`.
   * `result` is null if nothing was sent.
   */
  release(result: TryResult<unknown> | null, sentMs = 0): void {
    const nowMs = performance.now();
    if (result !== null && 'value' in result)
      this.#window.answered(1, this.#inFlight, nowMs - sentMs, nowMs);
    else if (result?.end.code === GrpcStatus.resourceExhausted) this.#window.refused(nowMs);
    this.#inFlight -= 1;
    for (const waiting of this.#waiting) {
      if (this.#inFlight >= this.#window.limit) break;
      this.#inFlight += 1;
      this.#end(waiting, true);
    }
  }

  #end(waiting: Waiter, isAdmitted: boolean): void {
    clearTimeout(waiting.timer);
    waiting.forgetSignal();
    this.#waiting.delete(waiting);
    waiting.settle(isAdmitted);
  }
}

function clampMs(waitMs: number): number {
  return Math.min(Math.max(waitMs, 0), TIMER_MS_MAX);
}
