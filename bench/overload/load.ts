import { book, type Load } from '../runner/load.ts';
import { afterSeconds, closedLoop, failureLabel } from '../runner/loops.ts';
import { openLoop } from '../runner/open-loop.ts';

/** Transfers per batch. Half of the clients send batches, and the other half single transfers. */
const BATCH = 1_000;
/**
 * Requests in flight for each client that sends single transfers, while the peak rate is measured.
 */
const SINGLES_IN_FLIGHT = 170;
const TICK_MS = 20;

/**
 * Numbers of transfers that the heavy clients of `bench overload` have requested, sent and booked.
 */
export interface LoadCounts {
  asked: number;
  booked: number;
  /** Number of transfers that the client library sent at least once. */
  sent: number;
  /** Number of sends, counting a transfer again for each retry. */
  sentEachTime: number;
  /** Number of failed transfers by error code. */
  readonly failures: Record<string, number>;
}

/**
 * Generates the heavy load of `bench overload`: half of the clients send single transfers, and half
 * send batches.
 */
export class LargeClients {
  readonly #singles: Load;
  readonly #batches: Load;
  count: LoadCounts = newCount();

  constructor(load: Load) {
    this.#singles = { ...load, batch: 1 };
    this.#batches = { ...load, batch: BATCH };
  }

  /**
   * Saturates the servers with a closed loop for `seconds`, and returns the transfers booked per
   * second.
   */
  async measurePeak(seconds: number): Promise<number> {
    this.count = newCount();
    const callers = this.#singles.clients.flatMap((_, client) =>
      client % 2 === 0 ? [client] : Array.from({ length: SINGLES_IN_FLIGHT }, () => client),
    );
    const send = (i: number) => this.#send(callers[i]!, callers[i]! % 2 === 0 ? BATCH : 1);
    return (await closedLoop(callers.length, afterSeconds(seconds), send)).perSecond;
  }

  /**
   * Offers `perSecond` transfers per second, whether or not earlier ones are answered. Returns once
   * the last has been requested. Pacing is by transfers, because requests differ in size.
   */
  async offer(perSecond: number, seconds: number): Promise<void> {
    this.count = newCount();
    const count = Math.ceil(perSecond * seconds);
    let requests = 0;
    await openLoop(perSecond, { count, paceMs: TICK_MS }, (transfer) => {
      // Each batch is followed by as many single transfers, and is sent when its first transfer is
      // due.
      const slot = transfer % (2 * BATCH);
      if (slot > 0 && slot < BATCH) return;
      if (slot === 0) void this.#send(2 * requests, BATCH);
      else void this.#send(2 * requests + 1, 1);
      requests += 1;
    });
  }

  /**
   * Sends one request of `size` transfers and updates `count`. Returns the number booked, which is
   * 0 on failure.
   */
  async #send(client: number, size: number): Promise<number> {
    const { count } = this;
    let isSent = false;
    const onSent = () => {
      if (!isSent) count.sent += size;
      isSent = true;
      count.sentEachTime += size;
    };
    count.asked += size;
    try {
      await book(size === 1 ? this.#singles : this.#batches, client, { onSent });
      count.booked += size;
      return size;
    } catch (error) {
      const code = failureLabel(error);
      count.failures[code] = (count.failures[code] ?? 0) + size;
      return 0;
    }
  }
}

function newCount(): LoadCounts {
  return { asked: 0, booked: 0, sent: 0, sentEachTime: 0, failures: {} };
}
