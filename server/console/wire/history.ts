// The history that a server sends to the console page, as JSON. A page also polls servers of other
// releases, so fields may only be added.
import type { ReplicaMetrics, ServerMetrics } from './metrics.ts';

/** The fine resolution of a server's load history: 1-second steps for 5 minutes. */
export const RECENT = { stepMs: 1_000, keptMs: 300_000 } as const;
/** The coarse resolution of a server's load history: 10-second steps for an hour. */
export const HOUR = { stepMs: 10_000, keptMs: 3_600_000 } as const;

/**
 * The response of `Console/GetHistory`. The request is the previous response's `untilMs` in
 * decimal, or 0 or empty for the whole history. All times are by the server's wall clock.
 */
export interface HistoryResponse {
  /**
   * When the server's process started. It distinguishes one process from the next after a restart.
   */
  readonly startedMs: number;
  /** Time of the server's newest sample. */
  readonly untilMs: number;
  /**
   * True if this response extends the previous one. False if it is the whole history, and replaces
   * what the page has.
   */
  readonly continues: boolean;
  /**
   * The server's load in 1-second steps. A step replaces one received earlier with the same `atMs`.
   */
  readonly recent: readonly LoadStep[];
  readonly hour: readonly LoadStep[];
  readonly changes: readonly ViewChange[];
}

/** The load that one server counted in the interval that begins at `atMs`. */
export interface LoadStep {
  readonly atMs: number;
  /** The duration that the counts cover, in ms. */
  readonly ms: number;
  /** Number of transfers that the server applied as a leader. */
  readonly led: number;
  /**
   * Number of transfers that the server applied as leader or follower. Null unless it replicated
   * every unit throughout the interval.
   */
  readonly applied: number | null;
  /**
   * Latency histogram of the writes that the server answered: a count for each bucket that is not
   * empty.
   */
  readonly writeTimes: Readonly<Record<number, number>>;
}

/**
 * A change in one server's view of the cluster, valid from `atMs` on. `view` is null while the
 * server was stalled.
 */
export interface ViewChange {
  readonly atMs: number;
  readonly view: ConsoleView | null;
}

/**
 * The part of a server's metrics that changes only on an event: zones, members, leaders, voters and
 * paused replicas.
 */
export interface ConsoleView
  extends Pick<ServerMetrics, 'zones' | 'members' | 'registryLeader' | 'voters'> {
  readonly replicas: readonly Pick<ReplicaMetrics, 'unit' | 'leader' | 'term' | 'standstill'>[];
}
