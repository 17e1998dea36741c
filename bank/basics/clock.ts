import assert from 'node:assert/strict';
import { IdSource } from '../../client/id.ts';
import type { EvenkeelClient } from '../../client/index.ts';

// The bank goes by the cluster's clock, wherever it runs. A server tells the time, and this machine
// only measures how much has passed since. No other file of the bank may read a clock for its dates.

/** The cluster is asked again after this long. */
export const READING_MS_MAX = 60_000;
/** It is asked at once if this machine's clock was set by more than this, or the machine has slept. */
const STEP_MS_MAX = 1_000;

/** One moment by three clocks: the cluster's, and this machine's time of day and stopwatch. */
interface Reading {
  readonly clusterMs: number;
  readonly wallMs: number;
  readonly steadyMs: number;
  /** A test may move the cluster's clock at any moment. */
  readonly isMovable: boolean;
}

type Source = Pick<EvenkeelClient, 'topology'>;

const CLOCKS = new WeakMap<Source, ClusterClock>();

export class ClusterClock {
  readonly #client: Source;
  readonly #ids = new IdSource(() => this.nowMs());
  #last: Reading | null = null;
  #asking: Promise<void> | null = null;

  /** All institutions of a client share one clock. */
  static of(client: Source): ClusterClock {
    const clock = CLOCKS.get(client) ?? new ClusterClock(client);
    CLOCKS.set(client, clock);
    return clock;
  }

  private constructor(client: Source) {
    this.#client = client;
  }

  /** Gives the time, and takes a call only if the last reading is too old. */
  async read(): Promise<number> {
    // In a server another caller may be asking, whose failure is not this one's.
    if (this.#asking !== null && !this.#isFresh()) await this.#asking.catch(() => {});
    if (!this.#isFresh()) {
      this.#asking = this.#ask().finally(() => {
        this.#asking = null;
      });
      await this.#asking;
    }
    return this.nowMs();
  }

  /** Lags by the time that the server's answer took to arrive. */
  nowMs(): number {
    assert(this.#last !== null, "the cluster's clock was never read");
    return Math.floor(this.#last.clusterMs + performance.now() - this.#last.steadyMs);
  }

  /** Gives an id for a transfer. One by a clock that is far behind could be `id_too_old`. */
  newId(): bigint {
    return this.#ids.next();
  }

  #isFresh(): boolean {
    if (this.#last === null || this.#last.isMovable) return false;
    const passedMs = performance.now() - this.#last.steadyMs;
    const stepMs = Date.now() - this.#last.wallMs - passedMs;
    return passedMs < READING_MS_MAX && Math.abs(stepMs) <= STEP_MS_MAX;
  }

  async #ask(): Promise<void> {
    const { timeMs, movableClock = false } = await this.#client.topology();
    const wallMs = Date.now();
    // Servers of release 0.4.0 don't tell the time, so only this machine's is known.
    this.#last = {
      clusterMs: timeMs || wallMs,
      wallMs,
      steadyMs: performance.now(),
      isMovable: movableClock,
    };
  }
}
