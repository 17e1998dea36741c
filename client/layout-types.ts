/** The failure that a commit survives: the loss of any one zone, or of any one city (region). */
export type Survives = 'zone' | 'city';

/**
 * The state of the arbiter, as the answering server last read it. The arbiter is a storage bucket
 * that serves as tie-breaker between two cities.
 */
export interface ArbiterStatus {
  readonly url: string;
  /** The city (region) that may continue alone when the two cities lose contact. */
  readonly city: string;
  /** True while the arbiter is being dropped, or replaced by another. */
  readonly isChanging: boolean;
  /**
   * The decision in the bucket's newest record: `both` (commits need both cities), `alone` or
   * `promoted`. Empty if no record was read.
   */
  readonly state: string;
  /** The number of the bucket's newest record. */
  readonly record: number;
  /** The server in the remote city that the bucket's newest record names. */
  readonly farServerId: number;
  /** Why the last request to the bucket failed. Empty if it succeeded. */
  readonly problem: string;
  /** How long the answering server has heard from no other server. */
  readonly aloneMs: number;
}

/** The parameters of a new zone: servers that may fail together, usually one data centre. */
export interface NewZone {
  /** Up to 32 characters of a-z, 0-9 and -, beginning with a letter. */
  readonly name: string;
  /** The zone's region. Zones of one city are near each other. */
  readonly city: string;
  /**
   * The zone's share of the unit leaders, relative to other zones, 0 to 100. With 0 it leads only
   * if no other zone can.
   */
  readonly leaderWeight: number;
}

/** The changes for `setZone`. Omitted fields stay unchanged. */
export interface ZoneSettings {
  /** The zone's new region. It can change only while the zone has no servers. */
  readonly city?: string | undefined;
  readonly leaderWeight?: number | undefined;
}

/**
 * The servers that hold a unit's replicas, in addition to the full replicas (`keepers`), which hold
 * every unit.
 */
export interface Placement {
  /**
   * The ids of the servers, preferred leader first. A removed server stays listed until it is
   * replaced.
   */
  readonly servers: readonly number[];
  /** The zones that the replicas are restricted to. Empty if any zone is allowed. */
  readonly zones: readonly string[];
  /** While a replica is moving: the unit's servers before the move. */
  readonly before: readonly number[];
  /**
   * The servers that the unit is moving to, one replica at a time. Empty if no further move is
   * planned.
   */
  readonly goal: readonly number[];
}

export interface LayoutPlan {
  /**
   * The new moves of replicas. Units that stay, or whose move was decided earlier, are left out.
   */
  readonly moves: readonly UnitMove[];
  /** The full replicas: servers that hold every unit. */
  readonly keepers: readonly number[];
}

export interface UnitMove {
  readonly unitId: number;
  /** The servers that hold the unit before the move. Empty if it is on all servers. */
  readonly fromServerIds: readonly number[];
  readonly toServerIds: readonly number[];
}
