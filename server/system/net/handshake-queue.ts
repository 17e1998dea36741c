import {
  ARRIVALS_MAX,
  HANDSHAKE_MS_MAX,
  HANDSHAKE_PARK_MS,
  HANDSHAKES_MAX,
  HOST_PARKED_MAX,
  PARKED_MAX,
} from './limits.ts';

export interface Handshake {
  /** The IP address of the connecting machine. */
  readonly host: string;
  begin(): void;
  /** Closes the connection. */
  abort(): void;
}

/**
 * Limits one port's concurrent TLS handshakes, and aborts slow ones. Client hosts are served round
 * robin, so that one with a thousand connections doesn't delay the others.
 */
export class HandshakeQueue {
  /** The handshakes that have not begun, by client host. The first host is served next. */
  readonly #waiting = new Map<string, Set<Handshake>>();
  #waitingCount = 0;
  readonly #running = new Map<Handshake, NodeJS.Timeout>();
  /** Slow handshakes that have given up their slot but may still complete, with their timeouts. */
  readonly #parked = new Map<Handshake, NodeJS.Timeout>();
  #isDue = false;

  add(handshake: Handshake): void {
    const ofHost = this.#waiting.get(handshake.host) ?? new Set();
    this.#waiting.set(handshake.host, ofHost.add(handshake));
    this.#waitingCount += 1;
    if (this.#waitingCount > ARRIVALS_MAX) {
      const [oldest] = [...this.#waiting.values()].reduce((a, b) => (b.size > a.size ? b : a));
      this.#abort(oldest!);
    }
    this.#beginSoon();
  }

  /**
   * Forgets a handshake that has succeeded or failed, or whose caller disconnected before it began.
   */
  remove(handshake: Handshake): void {
    const ofHost = this.#waiting.get(handshake.host);
    if (ofHost?.delete(handshake)) this.#waitingCount -= 1;
    if (ofHost?.size === 0) this.#waiting.delete(handshake.host);
    for (const timers of [this.#running, this.#parked]) {
      clearTimeout(timers.get(handshake));
      timers.delete(handshake);
    }
    this.#beginSoon();
  }

  /**
   * Starts waiting handshakes in the next event-loop iteration. A slot is reused at most once per
   * iteration, so that consensus runs in between.
   */
  #beginSoon(): void {
    if (this.#isDue || this.#waitingCount === 0) return;
    this.#isDue = true;
    setImmediate(() => {
      while (this.#running.size < HANDSHAKES_MAX) {
        const host = this.#nextHost();
        if (host === undefined) break;
        this.#beginOneOf(host);
      }
      this.#isDue = false;
    });
  }

  #nextHost(): string | undefined {
    const parked = [...this.#parked.keys()];
    const isAnswering = (host: string) =>
      parked.filter((one) => one.host === host).length < HOST_PARKED_MAX;
    return this.#waiting.keys().find(isAnswering);
  }

  /**
   * Starts the host's newest handshake (LIFO), so that a caller never waits for a whole flood that
   * came before it.
   */
  #beginOneOf(host: string): void {
    const ofHost = this.#waiting.get(host)!;
    const handshake = [...ofHost].at(-1)!;
    this.remove(handshake);
    if (this.#waiting.delete(host)) this.#waiting.set(host, ofHost);
    const timer = setTimeout(() => this.#park(handshake), HANDSHAKE_PARK_MS);
    this.#running.set(handshake, timer);
    handshake.begin();
  }

  #park(handshake: Handshake): void {
    this.remove(handshake);
    const timer = setTimeout(() => this.#abort(handshake), HANDSHAKE_MS_MAX - HANDSHAKE_PARK_MS);
    this.#parked.set(handshake, timer);
    if (this.#parked.size > PARKED_MAX) this.#abort(this.#parked.keys().next().value!);
  }

  #abort(handshake: Handshake): void {
    this.remove(handshake);
    handshake.abort();
  }
}
