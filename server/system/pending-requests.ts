/** The requests that were sent to another thread and await its response, by request id. */
export class PendingRequests {
  readonly #byId = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;

  /** Calls `send` with a new request id, and returns the promise of that request's result. */
  add(send: (id: number) => void): Promise<unknown> {
    const id = ++this.#lastId;
    send(id);
    this.#byId.set(id, Promise.withResolvers());
    return this.#byId.get(id)!.promise;
  }

  /** Removes a request for the caller to settle. Returns undefined if it is not pending. */
  take(id: number): PromiseWithResolvers<unknown> | undefined {
    const request = this.#byId.get(id);
    this.#byId.delete(id);
    return request;
  }

  rejectAll(error: Error): void {
    for (const { reject } of this.#byId.values()) reject(error);
    this.#byId.clear();
  }
}
