// A server tells its console this as JSON. A page also asks servers of other releases, so fields
// are only ever added.

import type { PromotionFigures } from './far-server.ts';

/** The answer to `Console/GetFigures`. */
export interface FiguresAnswer {
  readonly viewer: Viewer;
  readonly figures: Figures;
}

/** Whoever has asked, as the server knows them. */
export interface Viewer {
  readonly name: string;
  /** All roles are here until rights are in force. */
  readonly roles: readonly string[];
  /** The viewer reads in these ledgers and codes. Ledger 0, and no codes, stand for all. */
  readonly reads: readonly {
    readonly ledger: number;
    readonly codes: readonly { readonly first: number; readonly last: number }[];
  }[];
}

/** One server's view of the cluster and of itself. Counters begin with its process. */
export interface Figures {
  readonly clusterId: string;
  readonly serverId: number;
  readonly version: string;
  readonly startedMs: number;
  /** The figures were taken when the process had run for this long. */
  readonly uptimeMs: number;
  readonly rightsInForce: boolean;
  readonly zones: readonly ZoneFigures[];
  readonly members: readonly MemberFigures[];
  readonly survives: 'zone' | 'city';
  readonly keepers: readonly number[];
  readonly registryLeader: number;
  readonly cpuMs: number;
  readonly roomBytes: number;
  /** Requests that the server has taken in and not answered. */
  readonly openRequests: number;
  /** Counts the answered writes by how long they took, in the buckets of `bucketOf`. */
  readonly writeTimes: readonly number[];
  readonly certificate: { readonly endsMs: number; readonly endsSoon: boolean } | null;
  readonly hasAuditLog: boolean;
  readonly troubles: readonly string[];
  readonly unitCount: number;
  readonly replicas: readonly ReplicaFigures[];
  /** The servers that vote in each unit, from unit 1 on. Older releases do not tell. */
  readonly voters?: readonly (readonly number[])[] | undefined;
  /** The time of the newest sample in the server's history. Older releases keep none. */
  readonly historyMs?: number;
  readonly promotion?: PromotionFigures | undefined;
}

export interface ZoneFigures {
  readonly name: string;
  readonly city: string;
  readonly leaderWeight: number;
  readonly drained: boolean;
}

export interface MemberFigures {
  readonly id: number;
  readonly zone: string;
  readonly address: string;
  /** The host:port of its console is null if it has none, or has not told yet. */
  readonly consoleAddress: string | null;
  /** The answering server has heard this one within the last second. */
  readonly isHeard: boolean;
}

export interface ReplicaFigures {
  readonly unit: number;
  /** The server that leads the unit, or 0 if this replica knows none. */
  readonly leader: number;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly books: number;
  /** The newest epoch that the unit has sealed. */
  readonly epoch: number;
  /** The server has applied so many transfers as the unit's leader. */
  readonly transfers: number;
  readonly crossings: number;
  readonly oldestCrossingMs: number;
  /** Transfers that the books have and the audit log lacks. */
  readonly auditBehind: number;
  /** The audit log has had records without a checkpoint for this long. */
  readonly unsignedMs: number;
  // Older releases tell none of the following.
  /** The replica has applied so many transfers, as leader or follower. */
  readonly transfersApplied?: number;
  /** As `standstill` of a unit in GetTopology, and absent if that is empty. */
  readonly standstill?: string | undefined;
  readonly hasAccounts?: boolean;
}

/** The answer to `Console/GetCheckpoints` has the signed note of each log that the server keeps. */
export type CheckpointsAnswer = readonly { readonly log: number; readonly note: string }[];
