import type { Topology, TopologyUnit } from '../../client/index.ts';

/** A server must be this near to the end of the log before it may vote. */
const CLOSE_ENTRIES = 64;

/** Where a unit lives. No single server knows all of it, for each tells of its own copies alone. */
export interface UnitPlace {
  readonly id: number;
  /** False while the unit is on all servers. */
  readonly isPlaced: boolean;
  /** The registry lists these servers now. */
  readonly servers: readonly number[];
  /** The unit has these servers once all moves are done. */
  readonly goal: readonly number[];
  /** The unit is limited to these zones. The list is empty if any zone will do. */
  readonly zones: readonly string[];
  /** These servers are to have a copy: those of the list, and the keepers. */
  readonly holders: readonly number[];
  /** True while the registry has a move under way or due. */
  readonly isMoving: boolean;
  /** These servers answer, and have a copy that is close to the end of the log. */
  readonly level: readonly number[];
  /** This replica knows most of the unit. It is undefined if no server with a copy answers. */
  readonly latest: TopologyUnit | undefined;
}

/** Picks the answer that knows the registry best: its leader's, or else the first. */
export function registryViewOf(views: readonly Topology[]): Topology {
  const isLeader = (view: Topology) => view.serverId === view.registryLeaderServerId;
  const followers = (view: Topology) =>
    views.filter((other) => other.registryLeaderServerId === view.serverId).length;
  // A leader that is cut off may not know yet that it has a successor.
  return views.filter(isLeader).toSorted((a, b) => followers(b) - followers(a))[0] ?? views[0]!;
}

/** Puts the answers of one or more servers together. */
export function unitPlaces(views: readonly Topology[]): UnitPlace[] {
  const { units, servers: members, keepers } = registryViewOf(views);
  const all = members.map(({ id }) => id);
  return units.map(({ id, placement }) => {
    const { servers = all, zones = [], before = [], goal = [] } = placement ?? {};
    const copies = copiesOf(views, id);
    const latest = copies[0]?.unit;
    const isClose = ({ appliedIndex, role }: TopologyUnit) =>
      role !== 'none' && latest!.commitIndex - appliedIndex <= CLOSE_ENTRIES;
    return {
      id,
      isPlaced: placement !== undefined,
      servers,
      goal: goal.length > 0 ? goal : servers,
      zones,
      holders: [...new Set([...servers, ...keepers])],
      isMoving: before.length + goal.length > 0 || servers.some((one) => !all.includes(one)),
      level: copies.filter(({ unit }) => isClose(unit)).map(({ serverId }) => serverId),
      latest,
    };
  });
}

/** Lists the copies of a unit. The one of the latest term comes first, and in it the leader. */
export function copiesOf(views: readonly Topology[], id: number) {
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
 * True if no move is due, and the unit is led and replicated on its holders alone. Those among them
 * that are `answering` must have caught up.
 */
export function isSettled(place: UnitPlace, answering: readonly number[]): boolean {
  const { isMoving, latest, holders, level } = place;
  if (isMoving || latest === undefined || latest.leaderServerId === 0) return false;
  return (
    [...latest.voters, ...latest.learners].every((id) => holders.includes(id)) &&
    holders.every((id) => level.includes(id) || !answering.includes(id))
  );
}
