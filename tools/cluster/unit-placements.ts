import type { Topology, TopologyUnit } from '../../client/index.ts';
import { isSpareUnit } from '../../server/core/topology.ts';

/**
 * Maximum lag, in log entries behind the commit index, at which a replica counts as caught up. A
 * server must be this close before it may vote.
 */
const LAG_ENTRIES_MAX = 64;

/**
 * A unit's placement on servers and the state of its replicas. It is combined from several servers'
 * responses, because each reports only its own replicas.
 */
export interface UnitPlacement {
  readonly id: number;
  readonly isSpare: boolean;
  /**
   * The unit's fraction of all transfers that the responding servers have led since they started. 0
   * if there were none.
   */
  readonly transferShare: number;
  /** Whether the unit has an explicit placement. Without one it is on all servers. */
  readonly isPlaced: boolean;
  /** Ids of the servers that the cluster's metadata currently assigns to the unit. */
  readonly servers: readonly number[];
  /** Ids of the servers that the unit will have once all moves are done. */
  readonly goal: readonly number[];
  /** The zones to which the unit is restricted. Empty if any zone will do. */
  readonly zones: readonly string[];
  /**
   * Ids of the servers that should have a replica: `servers`, plus the full replicas, which hold
   * every unit.
   */
  readonly holders: readonly number[];
  /** Whether a move of one of the unit's replicas is in progress or due. */
  readonly isMoving: boolean;
  /** Ids of the servers that responded and whose replica is caught up. */
  readonly caughtUp: readonly number[];
  /**
   * The unit as its most up-to-date replica reports it. Undefined if no server with a replica
   * responded.
   */
  readonly latest: TopologyUnit | undefined;
}

/**
 * Returns the response with the most current cluster metadata: that from the leader of the metadata
 * Raft group (registry), or else the first.
 */
export function registryViewOf(views: readonly Topology[]): Topology {
  const isLeader = (view: Topology) => view.serverId === view.registryLeaderServerId;
  const followers = (view: Topology) =>
    views.filter((other) => other.registryLeaderServerId === view.serverId).length;
  // A partitioned leader may not know that it was replaced, so prefer the one that most servers
  // follow.
  return views.filter(isLeader).toSorted((a, b) => followers(b) - followers(a))[0] ?? views[0]!;
}

/** Combines the topologies reported by one or more servers into each unit's placement. */
export function unitPlacements(views: readonly Topology[]): UnitPlacement[] {
  const { units, servers: members, keepers } = registryViewOf(views);
  const all = members.map(({ id }) => id);
  const led = new Map<number, number>();
  for (const { id, transfersLed } of views.flatMap((view) => view.units))
    led.set(id, (led.get(id) ?? 0) + transfersLed);
  const allLed = led.values().reduce((sum, count) => sum + count, 0);
  return units.map(({ id, placement, slotCount }) => {
    const { servers = all, zones = [], before = [], goal = [] } = placement ?? {};
    const replicas = replicasOf(views, id);
    const latest = replicas[0]?.unit;
    const isClose = ({ appliedIndex, role }: TopologyUnit) =>
      role !== 'none' && latest!.commitIndex - appliedIndex <= LAG_ENTRIES_MAX;
    return {
      id,
      isSpare: isSpareUnit(slotCount),
      transferShare: allLed > 0 ? led.get(id)! / allLed : 0,
      isPlaced: placement !== undefined,
      servers,
      goal: goal.length > 0 ? goal : servers,
      zones,
      holders: [...new Set([...servers, ...keepers])],
      isMoving: before.length + goal.length > 0 || servers.some((one) => !all.includes(one)),
      caughtUp: replicas.filter(({ unit }) => isClose(unit)).map(({ serverId }) => serverId),
      latest,
    };
  });
}

/**
 * Returns a unit's replicas, most up to date first: by term, then the leader, then by applied
 * index.
 */
export function replicasOf(views: readonly Topology[], id: number) {
  const leads = ({ role }: TopologyUnit) => Number(role === 'leader');
  return views
    .flatMap(({ serverId, units }) =>
      units.filter((unit) => unit.id === id && unit.hasCopy).map((unit) => ({ serverId, unit })),
    )
    .toSorted(
      ({ unit: a }, { unit: b }) =>
        b.term - a.term || leads(b) - leads(a) || b.appliedIndex - a.appliedIndex,
    );
}

/**
 * Whether a unit's placement is stable: no move is due, it has a leader, all its Raft members
 * should have a replica, and each `answering` server that should have one has caught up.
 */
export function isSettled(unit: UnitPlacement, answering: readonly number[]): boolean {
  const { isMoving, latest, holders, caughtUp } = unit;
  if (isMoving || latest === undefined || latest.leaderServerId === 0) return false;
  return (
    [...latest.voters, ...latest.learners].every((id) => holders.includes(id)) &&
    holders.every((id) => caughtUp.includes(id) || !answering.includes(id))
  );
}
