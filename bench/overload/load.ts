import { book, type Load } from '../runner/load.ts';
import { afterSeconds, closedLoop, reasonOf } from '../runner/loops.ts';
import { openLoop } from '../runner/open-loop.ts';

/** Half of the clients send batches of this size, the others single transfers. */
const BATCH = 1_000;
/** Each client with single transfers has so many under way while the most is measured. */
const SINGLES_IN_FLIGHT = 170;
const TICK_MS = 20;

/** What large clients have asked and got. */
export interface Count {
  asked: number;
  booked: number;
  /** Counts transfers that went out at all. */
  sent: number;
  /** Counts a transfer each time that it went out. */
  sentEachTime: number;
  /** Counts failures by the code that the client told. */
  readonly failures: Record<string, number>;
}

/** Asks for transfers through large clients, one by one and in batches. */
export class LargeClients {
  readonly #singles: Load;
  readonly #batches: Load;
  count: Count = newCount();

  constructor(load: Load) {
    this.#singles = { ...load, batch: 1 };
    this.#batches = { ...load, batch: BATCH };
  }

  /**
   * Asks for as much as the servers take, for every answer is followed by the next request. Gives
   * the transfers booked in a second.
   */
  async measurePeak(seconds: number): Promise<number> {
    this.count = newCount();
    const callers = this.#singles.clients.flatMap((_, client) =>
      client % 2 === 0 ? [client] : Array.from({ length: SINGLES_IN_FLIGHT }, () => client),
    );
    const ask = (i: number) => this.#ask(callers[i]!, callers[i]! % 2 === 0 ? BATCH : 1);
    return (await closedLoop(callers.length, afterSeconds(seconds), ask)).perSecond;
  }

  /**
   * Asks for so many transfers a second, whether or not earlier ones are answered. Comes back when
   * the last is asked for. The requests differ in size, so the pace counts transfers.
   */
  async offer(perSecond: number, seconds: number): Promise<void> {
    this.count = newCount();
    const count = Math.ceil(perSecond * seconds);
    let requests = 0;
    await openLoop(perSecond, { count, paceMs: TICK_MS }, (transfer) => {
      // A batch is followed by as many single transfers. It leaves when its first one falls due.
      const place = transfer % (2 * BATCH);
      if (place > 0 && place < BATCH) return;
      if (place === 0) void this.#ask(2 * requests, BATCH);
      else void this.#ask(2 * requests + 1, 1);
      requests += 1;
    });
  }

  /** Returns the number of transfers that were booked. */
  async #ask(client: number, size: number): Promise<number> {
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
      const code = reasonOf(error);
      count.failures[code] = (count.failures[code] ?? 0) + size;
      return 0;
    }
  }
}

function newCount(): Count {
  return { asked: 0, booked: 0, sent: 0, sentEachTime: 0, failures: {} };
}
