import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { IdSource } from '../../client/id.ts';
import { ClientError, type EvenkeelClient, type Topology } from '../../client/index.ts';

// The bank takes its dates from the cluster's clock, wherever it runs. A server reports the time,
// and this machine only measures the time elapsed since. No other file of the bank may read a clock
// for its dates.

/** Maximum age of a sample of the cluster's time before a server is asked again. */
export const SAMPLE_AGE_MS_MAX = 60_000;
/**
 * Largest tolerated jump of the local wall clock against the monotonic clock. After a larger one
 * (the clock was set, or the machine slept), the cluster's time is fetched again.
 */
const STEP_MS_MAX = 1_000;
/** Number of times that the time is requested again from a server that doesn't know it. */
const RETRIES_MAX = 20;
const RETRY_MS = 100;

/**
 * One instant as read on 3 clocks: the cluster's, and the local wall and monotonic (`steadyMs`)
 * clocks. The cluster's current time is extrapolated from it.
 */
interface ClockSample {
  readonly clusterMs: number;
  readonly wallMs: number;
  readonly steadyMs: number;
  /**
   * True if the cluster has a test clock that can be moved at any moment, so this sample must not
   * be cached.
   */
  readonly isMovable: boolean;
}

type Source = Pick<EvenkeelClient, 'topology' | 'ledgers'>;

const CLOCKS = new WeakMap<Source, ClusterClock>();

/** The cluster's time, extrapolated from a cached sample with the local monotonic clock. */
export class ClusterClock {
  readonly #client: Source;
  readonly #ids = new IdSource(() => this.nowMs());
  #last: ClockSample | null = null;
  #fetching: Promise<void> | null = null;

  /** Returns the client's clock, which all institutions that use this client share. */
  static of(client: Source): ClusterClock {
    const clock = CLOCKS.get(client) ?? new ClusterClock(client);
    CLOCKS.set(client, clock);
    return clock;
  }

  private constructor(client: Source) {
    this.#client = client;
  }

  /**
   * Returns the cluster's time in Unix milliseconds. Calls a server only if the cached sample is
   * stale.
   */
  async read(): Promise<number> {
    // In a server the request in flight may be another caller's, whose failure must not fail this
    // call.
    if (this.#fetching !== null && !this.#isFresh()) await this.#fetching.catch(() => {});
    if (!this.#isFresh()) {
      this.#fetching = this.#fetch().finally(() => {
        this.#fetching = null;
      });
      await this.#fetching;
    }
    return this.nowMs();
  }

  /**
   * Returns the estimated cluster time in Unix milliseconds, without I/O. `read` must have run
   * before. It lags by the latency of the server's response.
   */
  nowMs(): number {
    assert(this.#last !== null, "the cluster's clock was never read");
    return Math.floor(this.#last.clusterMs + performance.now() - this.#last.steadyMs);
  }

  /**
   * Returns a new transfer id, which begins with the cluster's current time. The local clock is not
   * used, because the ledger may refuse an id whose time is far in the past (`id_too_old`).
   */
  newId(): bigint {
    return this.#ids.next();
  }

  #isFresh(): boolean {
    if (this.#last === null || this.#last.isMovable) return false;
    const passedMs = performance.now() - this.#last.steadyMs;
    const stepMs = Date.now() - this.#last.wallMs - passedMs;
    return passedMs < SAMPLE_AGE_MS_MAX && Math.abs(stepMs) <= STEP_MS_MAX;
  }

  async #fetch(): Promise<void> {
    const { timeMs, movableClock = false } = await this.#topologyWithTime();
    const wallMs = Date.now();
    // Servers of release 0.4.0 don't report the time, so fall back to the local clock.
    this.#last = {
      clusterMs: timeMs || wallMs,
      wallMs,
      steadyMs: performance.now(),
      isMovable: movableClock,
    };
  }

  /** Fetches the topology from a server that knows the time. Rejects with `unavailable`. */
  async #topologyWithTime(): Promise<Topology> {
    for (let retries = 0; retries <= RETRIES_MAX; retries += 1) {
      if (retries > 0) await sleep(RETRY_MS);
      const topology = await this.#client.topology();
      if (topology.timeUnknown !== true) return topology;
      // Any server returns its topology, but this read needs a majority. It waits for one, and
      // moves the client away from a server that is cut off.
      await this.#client.ledgers();
    }
    throw new ClientError(
      'unavailable',
      'the server cannot reach a majority, and so does not know the time',
    );
  }
}
