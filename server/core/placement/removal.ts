import type { ServerId } from '../../../consensus/types.ts';
import { type Placement, votersOfList } from '../topology.ts';
import { tooFewZones } from './decide-units.ts';
import { type ClusterSituation, refusal } from './decision.ts';
import { chooseKeepers } from './keepers.ts';
import type { LayoutRefusal } from './request.ts';
import { canCommit, countOf } from './risk.ts';

/**
 * Returns why the placement of units forbids removing the servers `ids`, or null. A removed server
 * may be switched off at once, so each unit must be able to commit without it until its replica is
 * rebuilt.
 */
export function removalRefusal(
  situation: ClusterSituation,
  ids: readonly ServerId[],
): LayoutRefusal | null {
  const { topology, siteOf } = situation;
  const { layout } = topology;
  if (layout === undefined) return null;
  const servers = topology.servers.filter(({ id }) => !ids.includes(id));
  const left = { ...situation, topology: { ...topology, servers } };
  const cities = countOf(
    'city',
    servers.map(({ id }) => id),
    siteOf,
  );
  if (layout.survives === 'city' && cities < 2)
    return refusal(
      'too_few_cities',
      "commits need two cities, and only one would be left; add a server in another city, or go back with 'evenkeel survive zone' first",
    );
  const { keepers } = layout;
  const limited = layout.placements.filter(({ zones }) => zones !== undefined);
  const refusals = [
    ...layout.placements.map((placement) => stoppedUnit(left, placement, ids)),
    ...limited.map(({ unit }) => tooFewZones(left, unit)),
  ];
  const refused = refusals.find((one) => one !== null);
  if (refused !== undefined) return refused;
  const successors = chooseKeepers(left.topology, left, keepers.length);
  if (limited.length === 0 || successors.length === keepers.length) return null;
  return refusal(
    'keeper_shut_out',
    "the units' zone limits would leave too few servers that may hold all units; widen a limit with 'evenkeel unit place', or name fewer keepers with 'evenkeel unit keepers' first",
  );
}

/**
 * Returns the sets of servers that may be a unit's Raft voters. While a replica moves, that may be
 * the old list or the new one.
 */
export function voterSetsOfPlacement({ servers, before }: Placement): (readonly ServerId[])[] {
  // A unit that was on all servers chose its voters itself, so `before` doesn't name them.
  const hadList = before !== undefined && before.length <= servers.length + 1;
  return (hadList ? [servers, before] : [servers]).map(votersOfList);
}

function stoppedUnit(
  { topology, siteOf, isHeard }: ClusterSituation,
  placement: Placement,
  ids: readonly ServerId[],
): LayoutRefusal | null {
  const isLeft = (id: ServerId) => topology.servers.some((server) => server.id === id);
  // Only majorities count here, since a learner can stand in for the second city.
  const stopped = voterSetsOfPlacement(placement).find(
    (voters) =>
      voters.some((id) => ids.includes(id)) &&
      !canCommit(voters, (id) => isLeft(id) && isHeard(id), siteOf, 'zone'),
  );
  if (stopped === undefined) return null;
  const text = `unit ${placement.unit} is on servers ${stopped.join(', ')}`;
  if (stopped.some((id) => !isLeft(id) && !ids.includes(id)))
    return refusal(
      'change_in_flight',
      `${text}, and has not yet replaced a server that was removed; try again when 'evenkeel unit list' shows that the move is done`,
    );
  return refusal(
    'quorum_at_risk',
    `${text}, and too few of the remaining ones answer; remove fewer at once, or bring the unreachable servers back first`,
  );
}
