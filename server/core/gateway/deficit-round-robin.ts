export interface RoundRobinFlow {
  /** Counts its requests that wait. */
  waiting: number;
  /** Requests of this cost may begin before others have their turn. */
  credit: number;
  isInLine: boolean;
}

/**
 * Deficit round robin: each begins requests of the same cost in its turn. One with few requests
 * goes before those that always have more.
 */
export class DeficitRoundRobin<T extends RoundRobinFlow> {
  readonly #quantum: number;
  /** Those that have just come go before those that have had their turn. */
  readonly #fresh: T[] = [];
  readonly #served: T[] = [];

  constructor(quantum: number) {
    this.#quantum = quantum;
  }

  join(taker: T): void {
    if (taker.isInLine) return;
    taker.isInLine = true;
    taker.credit = this.#quantum;
    this.#fresh.push(taker);
  }

  /** Tells whose turn it is. It ends when that one has no credit left, or nothing that waits. */
  current(): T | undefined {
    for (;;) {
      const from = this.#fresh.length > 0 ? this.#fresh : this.#served;
      const taker = from[0];
      if (taker === undefined || (taker.waiting > 0 && taker.credit > 0)) return taker;
      from.shift();
      if (taker.waiting > 0) taker.credit += this.#quantum;
      // One that has just come must wait for the others once, or it would always be first.
      if (taker.waiting > 0 || from === this.#fresh) this.#served.push(taker);
      else taker.isInLine = false;
    }
  }
}
