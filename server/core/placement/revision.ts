import type { ServerId } from '../../../consensus/types.ts';
import type {
  ArbiterSetting,
  FailureDomain,
  Layout,
  Placement,
  Topology,
  Zone,
} from '../topology.ts';
import { isSameOrder, isSameSet } from './lists.ts';

/**
 * An entry of the cluster's metadata log that changes zones, replica placement or the commit rule;
 * absent fields stay as they are. It holds results, which replicas apply unchecked: only the leader
 * decides, and never while an earlier change of the cluster is in flight.
 */
export interface LayoutRevision {
  /** The id of the operator's request. Absent for changes that the leader makes by itself. */
  readonly request?: string;
  readonly zones?: readonly Zone[];
  readonly copies?: number;
  readonly survives?: FailureDomain;
  /** The new setting of the arbiter (tie-breaker bucket). Null removes the arbiter. */
  readonly arbiter?: ArbiterSetting | null;
  readonly keepers?: readonly ServerId[];
  /** New placements, each replacing that of its unit. Other units keep theirs. */
  readonly placements?: readonly Placement[];
}

const NO_LAYOUT: Layout = { survives: 'zone', keepers: [], placements: [] };

export function revised(topology: Topology, revision: LayoutRevision): Topology {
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

/**
 * Returns the placement with `list` as its target. A mere reordering takes effect at once. A
 * different set of servers becomes the `goal`, which is reached one replica at a time.
 */
export function withTarget(placement: Placement, list: readonly ServerId[]): Placement {
  const { goal: _, ...rest } = placement;
  return isSameSet(list, placement.servers) ? { ...rest, servers: list } : { ...rest, goal: list };
}

export function afterMove(placement: Placement): Placement {
  const { before: _, ...rest } = placement;
  return rest;
}

/** Whether the unit has no move in progress or planned. */
export function isAtRest({ before, goal }: Placement): boolean {
  return before === undefined && goal === undefined;
}

export function hasTarget(
  { servers, goal = servers }: Placement,
  list: readonly ServerId[],
): boolean {
  return isSameOrder(goal, list);
}
