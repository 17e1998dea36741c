import { ArchivedError, ClientError, type ClientErrorCode } from '../../client/index.ts';
import type { Backlog } from './backlog.ts';
import { FeedError } from './error.ts';
import {
  FIRST_BATCH_MS,
  REST_MS_PER_UNIT,
  SLICE_EVENTS_MAX,
  SLICE_IDLE_MS,
  STREAMS_MAX,
} from './limits.ts';
import { checkCluster, checkPosition, type FeedClient, NEW_TARGET_ADVICE } from './lineage.ts';
import { type FeedTarget, positionAfter, type TargetPosition } from './target.ts';
import { childOf, pause, retryMs, Semaphore } from './waiting.ts';

export interface EventReaderOptions {
  readonly cluster: FeedClient;
  readonly clusterId: string;
  readonly units: readonly number[];
  readonly backlog: Backlog;
  /** Whether each unit is read only until it first catches up. */
  readonly endsCaughtUp: boolean;
  readonly notes: boolean;
  /** Called when the cluster is temporarily unavailable or overloaded. The read is retried. */
  readonly onError: (error: ClientError) => void;
}

const TRANSIENT: readonly ClientErrorCode[] = ['unavailable', 'overloaded'];
/**
 * While the feed isn't reading a unit, another cluster may take over the servers' addresses. So if
 * a new stream's first batch comes more than this long after the unit's previous one, the cluster's
 * id and the feed's position are validated again.
 */
const TRUSTED_MS = 10_000;

/**
 * Streams the events of all units into a feed's backlog (buffer), starting at the target's stored
 * positions.
 */
export class EventReader {
  /**
   * Resolves when reading has finished or was stopped. Rejects with an error that a retry would not
   * fix.
   */
  readonly ended: Promise<void>;
  readonly #options: EventReaderOptions;
  readonly #after: bigint;
  readonly #positions: Map<number, TargetPosition>;
  readonly #heardMs = new Map<number, number>();
  readonly #streams = new Semaphore(STREAMS_MAX);
  readonly #stopping: AbortController;

  constructor(
    options: EventReaderOptions,
    { positions, after }: Pick<FeedTarget, 'positions' | 'after'>,
    signal: AbortSignal,
  ) {
    this.#options = options;
    this.#after = after;
    this.#positions = new Map(positions);
    this.#stopping = childOf(signal);
    this.ended = this.#run().finally(() => this.stop());
  }

  /** Stops reading. Nothing is added to the backlog after this call. */
  stop(): void {
    this.#stopping.abort();
  }

  /**
   * Validates all units' positions, then follows all units. Validating first ensures that nothing
   * is written to a target that has a wrong position.
   */
  async #run(): Promise<void> {
    const { units } = this.#options;
    const { signal } = this.#stopping;
    const check = (unit: number) => this.#streams.take(() => this.#check(unit, signal));
    await Promise.all(units.map((unit) => this.#retrying(() => check(unit))));
    await Promise.all(units.map((unit) => this.#follow(unit)));
  }

  async #follow(unit: number): Promise<void> {
    const { backlog, units, endsCaughtUp } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await backlog.waitForSpace(unit, signal);
      const isCaughtUp = await this.#retrying(() =>
        this.#streams.take(() => this.#readSlice(unit)),
      );
      if (isCaughtUp !== true || signal.aborted) continue;
      if (endsCaughtUp) return backlog.end(unit);
      await pause(REST_MS_PER_UNIT * units.length, signal);
    }
  }

  /**
   * Streams one unit's events into the buffer, and returns true if it stopped because the unit has
   * caught up. With more than `STREAMS_MAX` units, they take turns, and this returns when the
   * unit's time slice ends. Otherwise there is no such limit.
   */
  async #readSlice(unit: number): Promise<boolean> {
    const { cluster, backlog, units, endsCaughtUp, notes } = this.#options;
    const isSliced = units.length > STREAMS_MAX;
    const slice = childOf(this.#stopping.signal);
    const { signal } = slice;
    const endIn = (ms: number) => (isSliced ? setTimeout(() => slice.abort(), ms) : undefined);
    const cursor = this.#positions.get(unit)?.cursor;
    const from = cursor === undefined ? { after: this.#after } : { cursor };
    let timer = endIn(FIRST_BATCH_MS);
    let isFirst = true;
    let events = 0;
    try {
      for await (const batch of cluster.watchBatches({ unit, ...from, notes, signal })) {
        const isStale = isFirst && performance.now() - this.#heardMs.get(unit)! > TRUSTED_MS;
        clearTimeout(timer);
        if (batch.isResumed || isStale) await this.#check(unit, this.#stopping.signal);
        if (signal.aborted) break;
        timer = endIn(SLICE_IDLE_MS);
        isFirst = false;
        this.#heardMs.set(unit, performance.now());
        const last = batch.events.at(-1);
        if (last !== undefined) this.#positions.set(unit, positionAfter(last));
        const timestamp = this.#positions.get(unit)?.timestamp ?? 0n;
        const passed = batch.cursor && { cursor: batch.cursor, timestamp };
        if (passed !== undefined) this.#positions.set(unit, passed);
        backlog.add(unit, batch, passed);
        if (batch.isCaughtUp && (isSliced || endsCaughtUp)) return true;
        events += batch.events.length;
        if (isSliced && events >= SLICE_EVENTS_MAX) break;
        await backlog.waitForSpace(unit, signal);
      }
      if (isFirst) throw new ClientError('unavailable', `no server sends anything of unit ${unit}`);
      return false;
    } catch (error) {
      // After a forced failover, the new cluster refuses the cursor of an event that was lost.
      // Check whether that has happened, because the target may not have stored that event either.
      if (error instanceof ClientError && error.code === 'failed_precondition') {
        await checkCluster(cluster, this.#options.clusterId, this.#stopping.signal);
      }
      throw error;
    } finally {
      clearTimeout(timer);
      slice.abort();
    }
  }

  async #check(unit: number, signal: AbortSignal): Promise<void> {
    const { cluster, clusterId } = this.#options;
    await checkCluster(cluster, clusterId, signal);
    const position = this.#positions.get(unit);
    if (position !== undefined) {
      // The last event of a unit that has been idle since may be archived by now.
      await checkPosition(cluster, unit, position, signal).catch((error: unknown) => {
        if (!(error instanceof ArchivedError)) throw error;
      });
    }
    this.#heardMs.set(unit, performance.now());
  }

  /**
   * Runs `work`, retrying with backoff for as long as the cluster is unavailable. Returns undefined
   * if reading was stopped.
   */
  async #retrying<T>(work: () => Promise<T>): Promise<T | undefined> {
    const { signal } = this.#stopping;
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        return await work();
      } catch (error) {
        if (signal.aborted) break;
        if (error instanceof ClientError && error.code === 'other_cluster') {
          const text = `the target has the events of cluster ${this.#options.clusterId}, but the servers are now those of another: ${NEW_TARGET_ADVICE}`;
          throw new FeedError('other_cluster', text, { cause: error });
        }
        if (error instanceof ArchivedError) {
          const text = `the target needs events that are archived: start a new target, or another --name, with --from ${error.horizon + 1n}. Earlier events can be fed from a cluster that is restored from the backup`;
          throw new FeedError('archived', text, { cause: error });
        }
        if (!(error instanceof ClientError && TRANSIENT.includes(error.code))) throw error;
        // The next stream may come from another cluster, however short the outage was.
        for (const unit of this.#heardMs.keys()) this.#heardMs.set(unit, -Infinity);
        this.#options.onError(error);
      }
      // The backoff stays short, because the client has already waited between its own retries.
      await pause(retryMs(Math.min(failures, 4)), signal);
    }
    return undefined;
  }
}
