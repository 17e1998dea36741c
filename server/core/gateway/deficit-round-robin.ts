/** One competitor in deficit round robin, such as a caller or a connection. */
export interface RoundRobinFlow {
  /** Number of the flow's requests that wait. */
  waiting: number;
  /** The deficit counter: the cost that the flow may still begin before the next flow is served. */
  credit: number;
  /** Whether the flow is in the scheduler's rotation. */
  isActive: boolean;
}

/**
 * Deficit round robin: each flow may begin requests of the same total cost per round. As in
 * FQ-CoDel, newly active flows go before those that always have a backlog.
 */
export class DeficitRoundRobin<T extends RoundRobinFlow> {
  readonly #quantum: number;
  /** Newly active flows, which are served before those in `#served`. */
  readonly #fresh: T[] = [];
  readonly #served: T[] = [];

  constructor(quantum: number) {
    this.#quantum = quantum;
  }

  join(flow: T): void {
    if (flow.isActive) return;
    flow.isActive = true;
    flow.credit = this.#quantum;
    this.#fresh.push(flow);
  }

  /**
   * Returns the flow to serve now, or undefined if none waits. A flow stays current until it has no
   * credit or no waiting request. The caller subtracts each request's cost from the credit.
   */
  current(): T | undefined {
    for (;;) {
      const from = this.#fresh.length > 0 ? this.#fresh : this.#served;
      const flow = from[0];
      if (flow === undefined || (flow.waiting > 0 && flow.credit > 0)) return flow;
      from.shift();
      if (flow.waiting > 0) flow.credit += this.#quantum;
      // A new flow stays for one more round even if it is empty, or it could rejoin as new and
      // always be first.
      if (flow.waiting > 0 || from === this.#fresh) this.#served.push(flow);
      else flow.isActive = false;
    }
  }
}
