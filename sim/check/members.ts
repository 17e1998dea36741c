import { decodeMembership, isJoint, membersOf } from '../../consensus/membership.ts';
import { EntryKind, type Membership, type ServerId } from '../../consensus/types.ts';
import { isSameSet } from '../../server/core/placement/lists.ts';
import { isAtRest } from '../../server/core/placement/revision.ts';
import { zoneSafeVoters } from '../../server/core/replication/voters.ts';
import { holdersOf, placementOf, votersOfList } from '../../server/core/topology.ts';
import type { World } from '../world/world.ts';
import { type CheckedRun, type Checker, checkResult } from './checker.ts';
import { unitNumbers } from './cluster-view.ts';

/**
 * Checks every committed Raft membership change of a unit:
 * - It implements a version of the cluster's metadata (registry) that is no older than that of the
 *   previous change.
 * - New voters don't put half of the votes in one zone if a subset of them could avoid that.
 * - A unit with an explicit server list that could survive the loss of any zone still can, unless
 *   one of its voters was removed from the cluster.
 */
export const membershipValid: Checker<Pick<CheckedRun, 'world' | 'watch'>> = {
  name: 'members as the registry names them',
  check({ world, watch }) {
    const wrong: string[] = [];
    let checked = 0;
    for (const unit of unitNumbers(world)) {
      checked += 1;
      let before = 0;
      let votersBefore: readonly ServerId[] = [];
      for (const { index, kind, payload } of watch.logs.get(unit)?.all() ?? []) {
        if (kind !== EntryKind.membership) continue;
        const membership = decodeMembership(payload);
        const { follows, voters } = membership;
        const text = `unit ${unit}, entry ${index}`;
        checked += 1;
        if (follows < before) wrong.push(`${text}: it follows entry ${follows} after ${before}`);
        before = follows;
        // The initial membership follows no registry entry, and all founders vote. That may last
        // for a while, because new learners are added before any vote moves.
        const isChosen = follows > 0 && voters.join() !== votersBefore.join();
        const isWorse =
          placementOf(world.topology, unit) !== undefined &&
          losesZoneSafety(world, votersBefore, voters);
        votersBefore = voters;
        if (isChosen && (isWorse || isAvoidablyUnsafe(world, voters)))
          wrong.push(`${text}: of the voters ${voters.join(', ')} half are in one zone`);
      }
    }
    return checkResult(this.name, checked, wrong);
  },
};

/**
 * Whether every Raft group has the members and the quorum rule that the cluster's metadata
 * specifies, only those servers have a replica, and the loss of any one zone is survivable.
 */
export function isFullyPlaced(world: World): boolean {
  return findMisplaced(world) === null;
}

/**
 * Describes the first Raft group whose replicas, voters or quorum rule are not yet as the cluster's
 * metadata specifies, or returns null.
 */
export function findMisplaced(world: World): string | null {
  const { topology } = world;
  const inTwoCities = topology.layout?.survives === 'city';
  for (const unit of [0, ...unitNumbers(world)]) {
    const placement = placementOf(topology, unit);
    if (placement !== undefined && !isAtRest(placement))
      return `still to move: ${JSON.stringify(placement)}`;
    const holders = holdersOf(topology, unit);
    for (const { id, server, books } of world.members) {
      if (server === null) continue;
      const where = `unit ${unit} of servers ${holders.join(', ')}, on server ${id}`;
      const membership = (unit === 0 ? server.registry : server.unit(unit))?.group.raft.membership;
      if (!holders.includes(id)) {
        if (membership !== undefined || books.has(unit)) return `${where}: it is still there`;
        continue;
      }
      if (membership === undefined) return `${where}: it is missing`;
      const isRight =
        isSameSet(membersOf(membership), holders) &&
        (placement === undefined ||
          isSameSet(membership.voters, votersOfList(placement.servers))) &&
        (membership.inTwoCities === true) === inTwoCities &&
        isSettled(world, membership);
      if (!isRight) return `${where}: ${JSON.stringify(membership)}`;
    }
  }
  return null;
}

/**
 * Whether a change of voters gives one zone half of the votes where none had that before, although
 * no earlier voter was removed from the cluster.
 */
function losesZoneSafety(
  world: World,
  before: readonly ServerId[],
  voters: readonly ServerId[],
): boolean {
  const { removed = [] } = world.topology;
  const wasSafe = before.length > 0 && !hasHalfInOneZone(world, before);
  return wasSafe && hasHalfInOneZone(world, voters) && !before.some((id) => removed.includes(id));
}

function isSettled(world: World, membership: Membership): boolean {
  if (isJoint(membership)) return false;
  const hasOneZone = world.successor !== null || world.topology.zones.length === 1;
  return hasOneZone || !hasHalfInOneZone(world, membership.voters);
}

/** Whether one zone has half of the votes although a subset of these voters could avoid that. */
function isAvoidablyUnsafe(world: World, voters: readonly ServerId[]): boolean {
  const places = world.places.filter(({ id }) => voters.includes(id));
  return hasHalfInOneZone(world, voters) && zoneSafeVoters(places) !== null;
}

function hasHalfInOneZone({ places }: World, voters: readonly ServerId[]): boolean {
  const zones = voters.map((id) => places.find((place) => place.id === id)!.zone);
  return zones.some((zone) => 2 * zones.filter((other) => other === zone).length >= zones.length);
}
