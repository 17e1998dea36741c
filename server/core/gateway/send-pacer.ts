import { invariant } from '../../../consensus/invariant.ts';
import { ADMISSION_HELD_MS_MAX, PART_PAUSE_MS_MAX } from '../limits.ts';
import type { GatewayContext } from './context.ts';

/** Sends one unit's share of a write request, and calls `release` when its response arrives. */
type Send = (release: () => void) => void;

/**
 * Paces the messages (sub-batches) that one write request sends to the units. Usually all are sent
 * at once. To protect the latency of a lightly loaded caller, large ones are sent one after the
 * other, with pauses: writing them to SQLite and the audit log continues after the response, and
 * would otherwise occupy every processor.
 */
export class SendPacer {
  /**
   * - `paced`: a message to a unit waits while too many of the request's bytes are in flight. None
   *   has waited yet.
   * - `timed`: paced, and a message has had to wait, so a timer is running that will end the
   *   pacing.
   * - `unpaced`: every message is sent at once.
   */
  #state: 'paced' | 'timed' | 'unpaced';
  readonly #context: GatewayContext;
  readonly #queue: { readonly bytes: number; readonly send: Send }[] = [];
  #bytesInFlight = 0;

  constructor(context: GatewayContext, isPaced: boolean) {
    this.#context = context;
    this.#state = isPaced ? 'paced' : 'unpaced';
  }

  /** Calls `send` at once, or when fewer bytes of the request are in flight. */
  add(bytes: number, send: Send): void {
    invariant(bytes > 0, 'an empty sub-batch is sent');
    this.#queue.push({ bytes, send });
    this.#sendQueued();
    if (this.#queue.length === 0 || this.#state !== 'paced') return;
    this.#state = 'timed';
    // A stalled unit must not keep the other units from getting their sub-batches.
    this.#context.later(this.#context.nowMs() + ADMISSION_HELD_MS_MAX, () => {
      this.#state = 'unpaced';
      this.#sendQueued();
    });
  }

  #sendQueued(): void {
    while (this.#state === 'unpaced' || this.#bytesInFlight < this.#context.inFlightBytesMax) {
      const next = this.#queue.shift();
      if (next === undefined) return;
      const sentMs = this.#context.nowMs();
      this.#bytesInFlight += next.bytes;
      next.send(() => this.#release(next.bytes, sentMs));
    }
  }

  /**
   * Handles a unit's response to a message of `bytes`. If more messages are queued, they follow
   * after a pause as long as this response took, up to PART_PAUSE_MS_MAX.
   */
  #release(bytes: number, sentMs: number): void {
    this.#bytesInFlight -= bytes;
    invariant(this.#bytesInFlight >= 0, 'a sub-batch is answered twice');
    if (this.#queue.length === 0) return;
    const pauseMs = Math.min(this.#context.nowMs() - sentMs, PART_PAUSE_MS_MAX);
    this.#context.later(this.#context.nowMs() + pauseMs, () => this.#sendQueued());
  }

  /** Drops the queued messages to units, so that they are never sent. */
  cancel(): void {
    this.#queue.length = 0;
  }
}
