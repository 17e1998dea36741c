import type { ServerId } from '../../../consensus/types.ts';

/** A request that a unit's leader has accepted and not yet answered. */
export interface UnansweredRequest {
  /** Whether the sender has cancelled the request or has restarted, so that it need not begin. */
  isCancelled: boolean;
  /**
   * If the sender wants results as they become known: those last sent, for resending, or an empty
   * array before the first. Otherwise undefined.
   */
  partial?: Uint32Array;
}

interface Requester {
  /** Identifies the sending server's process. It changes with each restart. */
  readonly epoch: number;
  /** The process's unanswered requests, by their request number (ref). */
  readonly requests: Map<number, UnansweredRequest>;
}

/**
 * The requests that a unit's leader has yet to answer, for deduplication. A request that is resent,
 * because it seemed lost or slow, is recognised by its sender and number (ref). It is not executed
 * again, and the first one's response serves both.
 */
export class UnansweredRequests {
  readonly #requesters = new Map<ServerId, Requester>();

  /** Registers a request. Returns null if it is a duplicate of one that is still unanswered. */
  begin(from: ServerId, epoch: number, ref: number): UnansweredRequest | null {
    let requester = this.#requesters.get(from);
    if (requester?.epoch !== epoch) {
      this.forget(from);
      requester = { epoch, requests: new Map() };
      this.#requesters.set(from, requester);
    }
    if (requester.requests.has(ref)) return null;
    const request = { isCancelled: false };
    requester.requests.set(ref, request);
    return request;
  }

  find(from: ServerId, epoch: number, ref: number): UnansweredRequest | undefined {
    const requester = this.#requesters.get(from);
    return requester?.epoch === epoch ? requester.requests.get(ref) : undefined;
  }

  /** Removes a request once it is answered. */
  end(from: ServerId, epoch: number, ref: number): void {
    const requester = this.#requesters.get(from);
    if (requester?.epoch === epoch) requester.requests.delete(ref);
  }

  cancel(from: ServerId, epoch: number, refs: Iterable<number>): void {
    const requester = this.#requesters.get(from);
    if (requester?.epoch !== epoch) return;
    for (const ref of refs) {
      const request = requester.requests.get(ref);
      if (request !== undefined) request.isCancelled = true;
      requester.requests.delete(ref);
    }
  }

  /**
   * Cancels all requests of a server whose process has ended. `epoch` identifies its new process,
   * if known, whose requests are kept.
   */
  forget(from: ServerId, epoch: number | null = null): void {
    if (epoch !== null && this.#requesters.get(from)?.epoch === epoch) return;
    for (const request of this.#requesters.get(from)?.requests.values() ?? [])
      request.isCancelled = true;
    this.#requesters.delete(from);
  }
}
