import { decodeMembership, isJoint, membersOf, voterSetsOf } from '../../consensus/membership.ts';
import { EntryKind, type Membership, type ServerId } from '../../consensus/types.ts';
import { zoneSafeVoters } from '../../server/core/replication/voters.ts';
import type { World } from '../world/world.ts';
import { type Checker, resultOf } from './checker.ts';
import { unitNumbers } from './unit-copies.ts';

/**
 * Each change of a unit's members follows an entry of the registry that is no older than that of
 * the change before. One that chooses voters leaves no zone half of the votes that could do with
 * less.
 */
export const members: Checker = {
  name: 'members as the registry names them',
  check({ world, watch }) {
    const wrong: string[] = [];
    let made = 0;
    for (const unit of unitNumbers(world)) {
      made += 1;
      let before = 0;
      let votersBefore = '';
      for (const { index, kind, payload } of watch.logs.get(unit)?.all() ?? []) {
        if (kind !== EntryKind.membership) continue;
        const membership = decodeMembership(payload);
        const { follows, voters } = membership;
        const text = `unit ${unit}, entry ${index}`;
        made += 1;
        if (follows < before) wrong.push(`${text}: it follows entry ${follows} after ${before}`);
        before = follows;
        // Older releases name no entry, and let all servers vote. What they chose may stand for a
        // while, since new learners come in before any vote changes hands.
        const isChosen = follows > 0 && voters.join() !== votersBefore;
        votersBefore = voters.join();
        if (isChosen && canDoWithLess(world, voters))
          wrong.push(`${text}: of the voters ${voters.join(', ')} half are in one zone`);
      }
    }
    return resultOf(this.name, made, wrong);
  },
};

/** All groups have the members that the registry names, no others, and any one zone may be lost. */
export function membersAreThere(world: World): boolean {
  const wanted = world.topology.servers.map(({ id }) => id).join();
  const running = world.members.flatMap(({ server }) => (server === null ? [] : [server]));
  return running.every(({ registry, units }) =>
    [registry, ...units].every(({ group }) => {
      const { membership } = group.raft;
      return membersOf(membership).join() === wanted && isSettled(world, membership);
    }),
  );
}

function isSettled(world: World, membership: Membership): boolean {
  return (
    !isJoint(membership) && voterSetsOf(membership).every((set) => !hasHalfInOneZone(world, set))
  );
}

function canDoWithLess(world: World, voters: readonly ServerId[]): boolean {
  const places = world.places.filter(({ id }) => voters.includes(id));
  return hasHalfInOneZone(world, voters) && zoneSafeVoters(places) !== null;
}

function hasHalfInOneZone({ places }: World, voters: readonly ServerId[]): boolean {
  const zones = voters.map((id) => places.find((place) => place.id === id)!.zone);
  return zones.some((zone) => 2 * zones.filter((other) => other === zone).length >= zones.length);
}
