import { Backlog, type FeedUnitStatus } from './backlog.ts';
import { FeedError } from './error.ts';
import { EventReader } from './event-reader.ts';
import { STOP_MS_MAX, TARGET_MS_MAX } from './limits.ts';
import {
  ClusterReplaced,
  type FeedClient,
  type FeedLineage,
  lineageOf,
  resumePositions,
} from './lineage.ts';
import type { FeedSource, FeedTarget, OpenTarget } from './target.ts';
import { childOf, pause, retryMs } from './waiting.ts';

export interface FeedOptions {
  readonly cluster: FeedClient;
  readonly open: OpenTarget;
  readonly feedName: string;
  /** Timestamp in ns after which a new target's events begin. An existing target ignores it. */
  readonly after: bigint;
  readonly notes?: boolean;
  /**
   * Whether the feed ends once the target has everything that was acknowledged before the feed
   * started.
   */
  readonly endsCaughtUp: boolean;
  /**
   * Ids of earlier clusters whose lost events the operator accepts. A forced failover (promotion)
   * can lose events that the target already has, which otherwise stops the feed.
   */
  readonly acceptsLostOf?: readonly string[];
  readonly onEvent: (event: FeedNotice) => void;
}

/**
 * A notification from a running feed: the target was opened, a successor cluster took over, or a
 * retryable failure occurred.
 */
export type FeedNotice =
  | {
      readonly kind: 'opened';
      readonly target: Pick<FeedTarget, 'positions' | 'after' | 'warnings'>;
    }
  | { readonly kind: 'succeeded'; readonly clusterId: string }
  | { readonly kind: 'target_failed' | 'cluster_failed'; readonly error: unknown };

export interface FeedStatus {
  readonly clusterId: string;
  /** Whether the target is open and has not failed since it was opened. */
  readonly isTargetUp: boolean;
  readonly targetFailures: number;
  /** Number of events read but not yet stored. */
  readonly waitingEvents: number;
  readonly units: readonly FeedUnitStatus[];
}

/**
 * Change data capture: delivers each event of a cluster to a target exactly once, in order within
 * each unit.
 */
export class CdcFeed {
  readonly #options: FeedOptions;
  #lineage: FeedLineage;
  readonly #units: readonly number[];
  readonly #backlog: Backlog;
  #reader: EventReader | null = null;
  #isTargetUp = false;
  #failures = 0;
  #failuresInARow = 0;
  /**
   * Number of attempts to open the target that timed out but may still complete. If one does, it
   * fences off this process's own newer connection, which looks as if another feed had taken over.
   * So this many `superseded` errors are retried instead of ending the feed.
   */
  #abandonedOpens = 0;

  /**
   * Creates a feed after fetching the cluster's topology. Rejects with the client's error if no
   * server answers.
   */
  static async create(options: FeedOptions, signal: AbortSignal): Promise<CdcFeed> {
    const topology = await options.cluster.topology({ signal });
    const numbers = topology.units.map(({ id }) => id);
    return new CdcFeed(options, lineageOf(topology), numbers);
  }

  private constructor(options: FeedOptions, lineage: FeedLineage, units: readonly number[]) {
    this.#options = options;
    this.#lineage = lineage;
    this.#units = units;
    this.#backlog = new Backlog(units);
  }

  get #source(): FeedSource {
    const { clusterId, formers } = this.#lineage;
    const { feedName, after, notes = false } = this.#options;
    return {
      clusterId,
      formerIds: formers.map((former) => former.clusterId),
      feedName,
      after,
      notes,
    };
  }

  get storedBeforeMs(): number | null {
    return this.#backlog.storedBeforeMs;
  }

  get status(): FeedStatus {
    return {
      clusterId: this.#source.clusterId,
      isTargetUp: this.#isTargetUp,
      targetFailures: this.#failures,
      waitingEvents: this.#backlog.waitingEvents,
      units: this.#backlog.status,
    };
  }

  /**
   * Runs until `signal` is aborted or, with `endsCaughtUp`, until the feed has caught up. Returns
   * whether it has caught up. It retries while the target or the cluster is unavailable, and
   * rejects only with a `FeedError` or a refusal by the cluster.
   */
  async run(signal: AbortSignal): Promise<boolean> {
    for (;;) {
      try {
        return await this.#runInCluster(signal);
      } catch (error) {
        if (!(error instanceof ClusterReplaced)) throw error;
        this.#lineage = error.lineage;
        this.#options.onEvent({ kind: 'succeeded', clusterId: error.lineage.clusterId });
      }
    }
  }

  async #runInCluster(signal: AbortSignal): Promise<boolean> {
    const ending = childOf(signal);
    const fatal: unknown[] = [];
    const fail = (error: unknown) => {
      fatal.push(error);
      ending.abort();
    };
    let hasCaughtUp = false;
    while (!ending.signal.aborted && !hasCaughtUp) {
      try {
        hasCaughtUp = await this.#useTarget(ending.signal, fail);
      } catch (error) {
        if (this.#isFinal(error)) fail(error);
        else if (!ending.signal.aborted) await this.#recordFailure(error, ending.signal);
      }
    }
    ending.abort();
    if (fatal.length > 0) throw fatal[0];
    return hasCaughtUp;
  }

  async #useTarget(signal: AbortSignal, fail: (error: unknown) => void): Promise<boolean> {
    const target = await this.#open(signal);
    try {
      this.#isTargetUp = true;
      this.#options.onEvent({ kind: 'opened', target });
      this.#restartReader(target, signal).ended.catch(fail);
      for (;;) {
        const runs = await this.#backlog.take(signal);
        if (runs.length === 0) return !signal.aborted;
        await withTimeout('a write', target.write(runs), signal);
        this.#backlog.stored(runs);
        this.#failuresInARow = 0;
      }
    } finally {
      this.#isTargetUp = false;
      // A failure to close loses nothing: each event is either stored or will be read again.
      await withTimeout('closing', target.close(), signal).catch(() => {});
    }
  }

  async #open(signal: AbortSignal): Promise<FeedTarget> {
    const opening = this.#options.open(this.#source);
    try {
      return await withTimeout('opening', opening, signal);
    } catch (error) {
      if (error instanceof TargetTimeout) {
        this.#abandonedOpens += 1;
        const forget = () => {
          this.#abandonedOpens = Math.max(0, this.#abandonedOpens - 1);
        };
        opening.then((target) => target.close(), forget).catch(() => {});
      }
      throw error;
    }
  }

  /**
   * Replaces the reader by one that starts at the newly opened target's positions. The old reader
   * kept running while the target was down, so that the lag stayed known.
   */
  #restartReader(target: FeedTarget, signal: AbortSignal): EventReader {
    const { cluster, endsCaughtUp, notes = false, onEvent } = this.#options;
    const [{ clusterId }, units, backlog] = [this.#source, this.#units, this.#backlog];
    const onError = (error: unknown) => onEvent({ kind: 'cluster_failed', error });
    const { acceptsLostOf = [] } = this.#options;
    const positions = resumePositions(target.positions, this.#lineage, acceptsLostOf);
    this.#reader?.stop();
    backlog.restart(target);
    const options = { cluster, clusterId, units, backlog, endsCaughtUp, notes, onError };
    this.#reader = new EventReader(options, { positions, after: target.after }, signal);
    return this.#reader;
  }

  #isFinal(error: unknown): boolean {
    if (!(error instanceof FeedError)) return false;
    if (error.code !== 'superseded' || this.#abandonedOpens === 0) return true;
    this.#abandonedOpens -= 1;
    return false;
  }

  #recordFailure(error: unknown, signal: AbortSignal): Promise<void> {
    this.#failures += 1;
    this.#failuresInARow += 1;
    this.#options.onEvent({ kind: 'target_failed', error });
    return pause(retryMs(this.#failuresInARow), signal);
  }
}

class TargetTimeout extends Error {}

/**
 * Awaits an operation on the target, and throws `TargetTimeout` after `TARGET_MS_MAX`, or
 * `STOP_MS_MAX` after `signal` is aborted.
 */
async function withTimeout<T>(what: string, work: Promise<T>, signal: AbortSignal): Promise<T> {
  const done = new AbortController();
  const waiting = childOf(signal);
  const late = async () => {
    await pause(TARGET_MS_MAX, waiting.signal);
    if (signal.aborted) await pause(STOP_MS_MAX, done.signal);
    throw new TargetTimeout(`${what} has taken more than ${TARGET_MS_MAX / 1_000} s`);
  };
  try {
    return await Promise.race([work, late()]);
  } finally {
    done.abort();
    waiting.abort();
  }
}
