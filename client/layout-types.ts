/** A commit outlives the loss of any one zone, or of any one city. */
export type Survives = 'zone' | 'city';

/** The bucket that decides between two cities, and what the answering server has last read from it. */
export interface ArbiterStatus {
  readonly url: string;
  /** This city may go on alone. */
  readonly city: string;
  /** True while the arbiter is being dropped, or replaced by another. */
  readonly isChanging: boolean;
  /** The newest record says `both`, `alone` or `promoted`. This is empty if none was read. */
  readonly state: string;
  /** The number of that record, and the far server that it names. */
  readonly record: number;
  readonly farServerId: number;
  /** Says why the last request to the bucket failed. It is empty if that did not. */
  readonly problem: string;
  /** The answering server has heard no other one for so long. */
  readonly aloneMs: number;
}

/** A zone is a data centre. */
export interface NewZone {
  /** The name has up to 32 of a-z, 0-9 and -, and begins with a letter. */
  readonly name: string;
  /** Zones of one city are near each other. */
  readonly city: string;
  /** The zone leads units by this weight, 0 .. 100. With 0 it leads only when it must. */
  readonly leaderWeight: number;
}

/** What is left out stays as it is. */
export interface ZoneSettings {
  /** Only a zone without servers may get another city. */
  readonly city?: string | undefined;
  readonly leaderWeight?: number | undefined;
}

/** The servers that hold a unit, in addition to those with a full replica (`keepers`). */
export interface Placement {
  /** The first is the preferred leader. A removed server stays listed until it is replaced. */
  readonly servers: readonly number[];
  /** All replicas must be in these zones. The list is empty if any zone will do. */
  readonly zones: readonly string[];
  /** While a replica moves, these are the servers from before the move. */
  readonly before: readonly number[];
  /**
   * The unit is moving to these servers, one replica at a time. The list is empty if no further
   * move is due.
   */
  readonly goal: readonly number[];
}

export interface LayoutPlan {
  /** Units that stay as they are, or as was decided before, are left out. */
  readonly moves: readonly UnitMove[];
  /** These servers hold every unit. */
  readonly keepers: readonly number[];
}

export interface UnitMove {
  readonly unitId: number;
  /** The list is empty if the unit is on all servers. */
  readonly fromServerIds: readonly number[];
  readonly toServerIds: readonly number[];
}
