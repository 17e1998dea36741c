/**
 * This folder chooses the servers of each unit. It keeps no state and moves nothing: from a
 * `Situation`, which is the topology and which servers answer and are well, it works out a
 * `Revision` for the registry's log, or a refusal that says what to do instead. Only the registry's
 * leader decides, and replicas take a revision as it is. So planning need not come out the same in
 * every release, and a trial run is the same call without the entry.
 *
 * A placement is an ordered list of servers, whose first one is to lead. risk.ts ranks lists: worst
 * is one that the loss of a zone would stop, then one that the loss of a city would stop if commits
 * are to survive that, then one with two replicas in a zone. The `Planner` starts from the lists
 * that units have, and swaps one server at a time while that lowers the risk, puts a replica into a
 * second city or a majority near the leader, or evens out the load. Leaders are shared out by the
 * zones' weights (lead-shares.ts). Up to two servers also hold every unit, so that they can be
 * promoted (keepers.ts).
 *
 * A decision mostly sets a unit's goal rather than its list. steps.ts leads there by the safest
 * single step: a list gains one server at a time, and a server takes in one replica and gives out
 * one at a time. registry/mover.ts logs these steps and waits for each to be done.
 *
 * `decide` takes an operator's request, which must have passed `layoutRequestProblem`, and
 * removal.ts judges the removal of servers. The caller must have applied all earlier changes of the
 * cluster, or two changes that are each safe could be unsafe together.
 */
import { placementOf, type Topology } from '../topology.ts';
import { balance, moveUnit, placeUnit, setKeepers } from './decide-units.ts';
import { addZone, removeZone, setZone, survive } from './decide-zones.ts';
import type { Decision, Situation } from './decision.ts';
import { aimOf } from './planner.ts';
import type { LayoutChange, LayoutPlan } from './request.ts';
import type { Revision } from './revision.ts';

/** Turns an operator's change into an entry of the registry's log, or says why it is refused. */
export function decide(situation: Situation, change: LayoutChange): Decision {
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

/** Tells an operator what a revision does to the topology. */
export function planOf(topology: Topology, { keepers, placements = [] }: Revision): LayoutPlan {
  const moves = placements.map((placement) => {
    const { unit } = placement;
    return { unit, from: placementOf(topology, unit)?.servers ?? [], to: aimOf(placement) };
  });
  return { moves, keepers: keepers ?? topology.layout?.keepers ?? [] };
}
