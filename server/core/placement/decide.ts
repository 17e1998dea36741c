/**
 * Entry point for an operator's changes of zones, replica placement and the commit rule. See
 * README.md.
 */
import { placementOf, type Topology } from '../topology.ts';
import { balance, moveUnit, placeUnit, setKeepers } from './decide-units.ts';
import { addZone, removeZone, setZone, survive } from './decide-zones.ts';
import type { ClusterSituation, LayoutDecision } from './decision.ts';
import { targetOf } from './planner.ts';
import type { LayoutChange, LayoutSummary } from './request.ts';
import type { LayoutRevision } from './revision.ts';

/**
 * Turns an operator's change of zones, replica placement or commit rule into an entry for the
 * cluster's metadata log, or a refusal. The change must be well-formed, and `situation` must
 * reflect all earlier changes of the cluster.
 */
export function decide(situation: ClusterSituation, change: LayoutChange): LayoutDecision {
  switch (change.change) {
    case 'addZone':
      return addZone(situation, change);
    case 'setZone':
      return setZone(situation, change);
    case 'removeZone':
      return removeZone(situation, change.zone);
    case 'moveUnit':
      return moveUnit(situation, change);
    case 'placeUnit':
      return placeUnit(situation, change.unit, change.zones);
    case 'balance':
      return balance(situation, change.copies);
    case 'setKeepers':
      return setKeepers(situation, change.keepers);
    case 'survive':
      return survive(situation, change.survives, change.arbiter);
  }
}

/**
 * Summarizes a change of replica placement for the operator: the units that move, and the servers
 * that will hold every unit (keepers).
 */
export function layoutSummary(
  topology: Topology,
  { keepers, placements = [] }: LayoutRevision,
): LayoutSummary {
  const moves = placements.map((placement) => {
    const { unit } = placement;
    return { unit, from: placementOf(topology, unit)?.servers ?? [], to: targetOf(placement) };
  });
  return { moves, keepers: keepers ?? topology.layout?.keepers ?? [] };
}
