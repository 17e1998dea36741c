import type { ServerId } from '../../../consensus/types.ts';

/** A leader has taken in this request and not answered it. */
export interface UnansweredRequest {
  /** True if nobody waits for the answer any more, so that the request need not begin. */
  isCancelled: boolean;
  /** This is set if the sender wants partial results. It has the last ones, and is empty before. */
  partial?: Uint32Array;
}

interface Requester {
  /** The epoch changes with each process of the server. */
  readonly epoch: number;
  /** The requests are found by their ref. */
  readonly requests: Map<number, UnansweredRequest>;
}

/**
 * The requests of other servers that a leader has yet to answer. A request that is repeated,
 * because it seemed lost or took long, is recognised by its ref. It is not done again, and the
 * first one's answer serves both.
 */
export class UnansweredRequests {
  readonly #requesters = new Map<ServerId, Requester>();

  /** The result is null if the request is here already. */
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

  /** Call this when the request is answered. */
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
   * The server's process has ended. `epoch` is that of its new process, which may have sent
   * requests already.
   */
  forget(from: ServerId, epoch: number | null = null): void {
    if (epoch !== null && this.#requesters.get(from)?.epoch === epoch) return;
    for (const request of this.#requesters.get(from)?.requests.values() ?? [])
      request.isCancelled = true;
    this.#requesters.delete(from);
  }
}
