import type { ServerId } from '../../../consensus/types.ts';
import type { ArbiterSetting, Layout, Placement, Survives, Topology, Zone } from '../topology.ts';
import { isSameOrder, isSameSet } from './lists.ts';

/**
 * An entry of the registry's log about the layout. It holds results, which every replica takes as
 * they are: only the leader decides, and never while an earlier entry about the cluster is on its way.
 */
export interface Revision {
  /** An operator's request has this id. What the leader does by itself has none. */
  readonly request?: string;
  readonly zones?: readonly Zone[];
  readonly copies?: number;
  readonly survives?: Survives;
  /** Null drops the arbiter. */
  readonly arbiter?: ArbiterSetting | null;
  readonly keepers?: readonly ServerId[];
  /** Each of these replaces the placement of its unit. */
  readonly placements?: readonly Placement[];
}

const NO_LAYOUT: Layout = { survives: 'zone', keepers: [], placements: [] };

export function revised(topology: Topology, revision: Revision): Topology {
  const before = topology.layout ?? NO_LAYOUT;
  const { zones = topology.zones, copies, placements: changed = [] } = revision;
  const {
    survives = before.survives,
    keepers = before.keepers,
    arbiter = before.arbiter,
  } = revision;
  const others = before.placements.filter(({ unit }) => changed.every((one) => one.unit !== unit));
  const placements = [...others, ...changed].sort((a, b) => a.unit - b.unit);
  return {
    ...topology,
    zones,
    ...(copies !== undefined && { copies }),
    layout: {
      survives,
      keepers,
      placements,
      ...(arbiter && { arbiter }),
    },
  };
}

/** A new order counts at once. Other servers become the goal, which is reached copy by copy. */
export function aimedAt(placement: Placement, list: readonly ServerId[]): Placement {
  const { goal: _, ...rest } = placement;
  return isSameSet(list, placement.servers) ? { ...rest, servers: list } : { ...rest, goal: list };
}

export function afterMove(placement: Placement): Placement {
  const { before: _, ...rest } = placement;
  return rest;
}

/** True if the unit neither moves nor is to move. */
export function isAtRest({ before, goal }: Placement): boolean {
  return before === undefined && goal === undefined;
}

export function isAimedAt(
  { servers, goal = servers }: Placement,
  list: readonly ServerId[],
): boolean {
  return isSameOrder(goal, list);
}
