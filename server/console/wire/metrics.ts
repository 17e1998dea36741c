// The metrics that a server sends to the console page, as JSON. A page also polls servers of other
// releases, so fields may only be added.

import type { PromotionMetrics } from './far-server.ts';
import type { ExpiringClient, RoundTripReport } from './protection.ts';

/** The response of `Console/GetFigures`, which the console page polls. */
export interface MetricsResponse {
  readonly viewer: Viewer;
  readonly figures: ServerMetrics;
}

/** The console's user, as the server has authenticated them. */
export interface Viewer {
  readonly name: string;
  /** The viewer's roles. It lists all roles until access control is turned on. */
  readonly roles: readonly string[];
  /**
   * The ledgers and ranges of account codes that the viewer may read. Ledger 0 means all ledgers,
   * and empty `codes` all codes.
   */
  readonly reads: readonly {
    readonly ledger: number;
    readonly codes: readonly { readonly first: number; readonly last: number }[];
  }[];
}

/** One server's metrics and its view of the cluster. Counters start at 0 with its process. */
export interface ServerMetrics {
  readonly clusterId: string;
  readonly serverId: number;
  readonly version: string;
  readonly startedMs: number;
  /** How long the process had been running when the metrics were taken. */
  readonly uptimeMs: number;
  readonly rightsInForce: boolean;
  readonly zones: readonly ZoneMetrics[];
  readonly members: readonly MemberMetrics[];
  readonly survives: 'zone' | 'city';
  readonly keepers: readonly number[];
  readonly registryLeader: number;
  readonly cpuMs: number;
  readonly roomBytes: number;
  /** Number of requests that the server has accepted and not yet answered. */
  readonly openRequests: number;
  /** Latency histogram of the writes answered so far: a count for each bucket of `bucketOf`. */
  readonly writeTimes: readonly number[];
  readonly certificate: { readonly endsMs: number; readonly endsSoon: boolean } | null;
  readonly hasAuditLog: boolean;
  readonly troubles: readonly string[];
  readonly unitCount: number;
  /** Number of spare units, which are the last ones. Older releases omit it. */
  readonly spareUnits?: number | undefined;
  readonly replicas: readonly ReplicaMetrics[];
  /** The ids of each unit's voting servers, at index `unit - 1`. Older releases omit it. */
  readonly voters?: readonly (readonly number[])[] | undefined;
  /**
   * Time of the newest sample in the server's history. Older releases keep no history, and omit it.
   */
  readonly historyMs?: number;
  readonly promotion?: PromotionMetrics | undefined;
  // Releases up to 0.5.0 omit the following fields.
  /** Time of the newest backup that the server knows of, or 0. */
  readonly lastBackupMs?: number;
  readonly expiringClients?: readonly ExpiringClient[] | undefined;
  readonly roundTrips?: RoundTripReport['roundTrips'];
}

export interface ZoneMetrics {
  readonly name: string;
  readonly city: string;
  readonly leaderWeight: number;
  readonly drained: boolean;
}

export interface MemberMetrics {
  readonly id: number;
  readonly zone: string;
  readonly address: string;
  /** The host:port of the server's console. Null if it has none, or has not announced it yet. */
  readonly consoleAddress: string | null;
  /** Whether the reporting server has heard from this member within the last second. */
  readonly isHeard: boolean;
}

export interface ReplicaMetrics {
  readonly unit: number;
  /** The id of the server that leads the unit, or 0 if this replica knows none. */
  readonly leader: number;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly books: number;
  /** Number of the newest cluster-wide snapshot for which the unit has recorded its balances. */
  readonly epoch: number;
  /** Number of transfers that the server has applied as the unit's leader. */
  readonly transfers: number;
  readonly crossings: number;
  readonly oldestCrossingMs: number;
  /** Number of transfers that are in the unit's SQLite books, but not yet in its audit log. */
  readonly auditBehind: number;
  /** How long the audit log has had records that no signed checkpoint covers. */
  readonly unsignedMs: number;
  // Older releases omit the following fields.
  /** Number of transfers that the replica has applied, as leader or follower. */
  readonly transfersApplied?: number;
  /**
   * Why the server has paused this unit: `disk full` or `audit log behind`. Absent if it has not.
   */
  readonly standstill?: string | undefined;
  readonly hasAccounts?: boolean;
}

/**
 * The response of `Console/GetCheckpoints`: the signed checkpoint (`note`) of each audit log that
 * the server keeps.
 */
export type CheckpointsResponse = readonly { readonly log: number; readonly note: string }[];

/** An item in the response of `Console/GetAuthor`: a line of the access log about one transfer. */
export interface AuthorLine {
  readonly who: string;
  readonly call: string;
  readonly outcome: string;
}
