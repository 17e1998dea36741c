// A server tells its console this as JSON. As in figures.ts, fields are only ever added.
import type { Figures, ReplicaFigures } from './figures.ts';

/** A server keeps its load at these two resolutions. */
export const RECENT = { stepMs: 1_000, keptMs: 300_000 } as const;
export const HOUR = { stepMs: 10_000, keptMs: 3_600_000 } as const;

/**
 * The answer to `Console/GetHistory`, whose request is the `untilMs` of the previous answer in
 * decimal, or empty. All times are of the server's wall clock.
 */
export interface HistoryAnswer {
  /** This tells one process of a server from the next, as in the figures. */
  readonly startedMs: number;
  /** The server took its newest sample at this time. */
  readonly untilMs: number;
  /** False if this answer is the whole history, and replaces what the page has. */
  readonly continues: boolean;
  /** A step replaces an earlier one of the same time. */
  readonly recent: readonly Step[];
  readonly hour: readonly Step[];
  readonly changes: readonly Change[];
}

/** What one server counted in the step that begins at `atMs`. */
export interface Step {
  readonly atMs: number;
  /** The counts cover so many milliseconds. */
  readonly ms: number;
  /** Transfers that the server applied as a leader. */
  readonly led: number;
  /** Transfers that it applied in any role. Null unless it followed or led every unit throughout. */
  readonly applied: number | null;
  /** Counts its answered writes by the bucket of their latency. Empty buckets are left out. */
  readonly writeTimes: Readonly<Record<number, number>>;
}

/** The server saw the cluster like this from `atMs` on. While it was stalled, `view` is null. */
export interface Change {
  readonly atMs: number;
  readonly view: View | null;
}

/** The part of the figures that changes only when something happens. */
export interface View extends Pick<Figures, 'zones' | 'members' | 'registryLeader' | 'voters'> {
  readonly replicas: readonly Pick<ReplicaFigures, 'unit' | 'leader' | 'term' | 'standstill'>[];
}
