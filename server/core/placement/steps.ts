import type { ServerId } from '../../../consensus/types.ts';
import { type Placement, type Topology, votersOfList } from '../topology.ts';
import { best } from './best.ts';
import type { ClusterSituation } from './decision.ts';
import { isSameOrder, swapped, withFirst, without } from './lists.ts';
import type { ServerLists } from './planner.ts';
import { hasTarget, withTarget } from './revision.ts';
import { riskOf } from './risk.ts';

/**
 * Returns the next replica moves to start, as new placements on the way to each unit's server list
 * in `targets`. Each unit gains at most one replica, and each server sends and receives at most one
 * at a time.
 */
export function nextSteps(situation: ClusterSituation, targets: ServerLists): Placement[] {
  const { placements } = situation.topology.layout!;
  const current = new Map(placements.map((placement) => [placement.unit, placement]));
  const changed: Placement[] = [];
  for (const placement of placements) {
    const target = targets.get(placement.unit)!;
    if (isSameOrder(placement.servers, target) && placement.goal === undefined) continue;
    current.delete(placement.unit);
    const next = stepOf(situation, placement, target, [...current.values()]);
    current.set(placement.unit, next);
    if (next !== placement) changed.push(next);
  }
  return changed;
}

function stepOf(
  situation: ClusterSituation,
  placement: Placement,
  target: readonly ServerId[],
  others: readonly Placement[],
): Placement {
  const { topology, isHeard, isAvailable } = situation;
  const { servers, before = servers } = placement;
  const waiting = hasTarget(placement, target) ? placement : withTarget(placement, target);
  // A move is abandoned if its destination is unavailable and no longer in the target list.
  const isAbandoned = without(servers, before).some(
    (id) => !target.includes(id) && !isAvailable(id),
  );
  // A unit's first list may name a server that was removed before it had caught up, and so never
  // will.
  const isFirstList = without(servers, before).length === 0;
  const lostOne = servers.some((id) => !isMember(topology, id) && (isFirstList || !isHeard(id)));
  if (placement.before !== undefined && !isAbandoned && !lostOne) return waiting;
  const next = nextList(situation, servers, target);
  const step = { ...withTarget({ ...placement, servers: next }, target), before };
  if (isSameOrder(next, servers)) return withTarget(placement, target);
  const traffic = trafficOf({ ...step, before: servers }, isHeard);
  const isBusy = others.some((other) => {
    const { into, outOf } = trafficOf(other, isHeard);
    return (
      into.some((id) => traffic.into.includes(id)) || outOf.some((id) => traffic.outOf.includes(id))
    );
  });
  return isBusy || !traffic.into.every(isAvailable) ? waiting : step;
}

/**
 * Returns the server list after the safest single step towards `target`, so that no intermediate
 * list is riskier than the two ends.
 */
function nextList(
  { topology, siteOf, isAvailable }: ClusterSituation,
  servers: readonly ServerId[],
  target: readonly ServerId[],
): readonly ServerId[] {
  const coming = without(target, servers);
  const going = without(servers, target);
  if (coming.length === 0) return target;
  // A list of 4 may have no safe swap left when its target changes, so it may add its fifth server
  // first.
  const mayGrow = going.length === 0 || (servers.length === 4 && target.length > 4);
  const steps = coming.flatMap((to) => [
    ...going.map((from) => ({ from, to, list: swapped(servers, from, to) })),
    ...(mayGrow ? [{ from: 0, to, list: [...servers, to] }] : []),
  ]);
  const { survives } = topology.layout!;
  const { list } = best(steps, ({ from, to, list: one }) => [
    riskOf(votersOfList(one), siteOf, survives),
    riskOf(one, siteOf, survives),
    Number(isAvailable(from)),
    Number(!isAvailable(to)),
  ])!;
  // The fourth server of a list has no vote, so it must keep its position until there is a fifth.
  return list.length !== 4 && list.includes(target[0]!) ? withFirst(list, target[0]!) : list;
}

/**
 * Returns the servers that a replica's move occupies. `into` receives the data. `outOf` is the
 * leader, which sends it, and the server that gives up its replica. Nothing flows to a silent
 * server, which may never return, so such a move doesn't block the leader's other units.
 */
function trafficOf({ servers, before = servers }: Placement, isHeard: ClusterSituation['isHeard']) {
  const into = without(servers, before);
  const source = into.some(isHeard) ? before.filter(isHeard).slice(0, 1) : [];
  return {
    into,
    outOf: into.length === 0 ? [] : [...source, ...without(before, servers).filter(isHeard)],
  };
}

function isMember({ servers }: Topology, server: ServerId): boolean {
  return servers.some(({ id }) => id === server);
}
