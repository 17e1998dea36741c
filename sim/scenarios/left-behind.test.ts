import { expect, it } from 'vitest';
import { isJoint, votersOf } from '../../consensus/membership.ts';
import type { ServerId } from '../../consensus/types.ts';
import { UnitLocator } from '../../server/core/server/unit-locator.ts';
import { membershipValid } from '../check/members.ts';
import { probeServers } from '../check/probe-servers.ts';
import { SafetyWatch } from '../check/watch.ts';
import { LoadAccounts } from '../load/accounts.ts';
import { setLinks } from '../plan/apply/links.ts';
import { LayoutWorld } from '../testing/layout-world.ts';
import { TOPOLOGIES } from '../world/topologies.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;

const REMOTE = 5;
const OTHER_REMOTE = 6;

/** Gives the other server of the same zone. */
function neighbourOf(server: ServerId): ServerId {
  return server % 2 === 1 ? server + 1 : server - 1;
}

/**
 * Returns a cluster whose one unit has a replica in each zone, and in which each zone has a second
 * server.
 */
function placedUnit() {
  const watch = new SafetyWatch();
  const servers = [...TOPOLOGIES['2-2-1'], { id: OTHER_REMOTE, zone: 'sh1' }];
  const rooms = new LayoutWorld({ seed, units: 1, servers, copies: 3, watch }, 0);
  const { world } = rooms;
  rooms.until('spread', () => rooms.serversOf(1).length === 3);
  const move = (from: ServerId, to: ServerId) =>
    expect(rooms.change({ change: 'moveUnit', unit: 1, from, to })).toBe('done');
  rooms.settle();
  const cut = (server: ServerId, others: readonly ServerId[]) => {
    const links = others.flatMap((other) => [
      { from: server, to: other },
      { from: other, to: server },
    ]);
    const what = { kind: 'cut', from: { server }, to: { server } } as const;
    setLinks(world, [{ what, servers: [], links }]);
  };
  const raftOf = (server: ServerId) => world.host(server).server!.unit(1)!.group.raft;
  const hasVote = (server: ServerId, asSeenBy: ServerId) => {
    const { membership, isMembershipCommitted } = raftOf(asSeenBy);
    return membership.voters.includes(server) && !isJoint(membership) && isMembershipCommitted;
  };
  return { rooms, world, watch, move, cut, raftOf, hasVote };
}

it('a leader that has not heard of a move does not take it back', () => {
  const { rooms, world, watch, move, cut, raftOf, hasVote } = placedUnit();
  const leader = rooms.waitForLeader(1);
  const behind = rooms.serversOf(1).find((id) => id >= REMOTE)!;
  const from = rooms.serversOf(1).find((id) => id !== leader && id !== behind)!;
  const to = neighbourOf(from);
  const registryOf = (id: ServerId) => world.host(id).server!.registry.group;
  const elsewhere = registryOf(leader).raft.membership.voters.find(
    (id) => id === from || id === to,
  )!;
  rooms.until('neither of the two leads the registry', () => {
    const leading = [leader, behind].map(registryOf).find(({ serving }) => serving);
    leading?.raft.transferLeadership(elsewhere);
    return leading === undefined && world.hosts.some(({ id }) => registryOf(id).serving);
  });
  cut(behind, [elsewhere, neighbourOf(leader)]);
  move(from, to);
  rooms.until('the move is made', () => hasVote(to, behind));
  raftOf(leader).transferLeadership(behind);
  rooms.until('the server that is behind leads', () => rooms.leaderOf(1) === behind, 2);
  expect(world.host(behind).server!.registry.topology!.layout!.placements[0]!.servers).toContain(
    from,
  );
  rooms.pause(1);
  world.followRegistry();
  expect(membershipValid.check({ world, watch }).findings).toEqual([]);
});

it('a server whose replica was removed finds the next leader when the last one that it knew falls silent', () => {
  const { rooms, world, move, raftOf } = placedUnit();
  const leader = rooms.waitForLeader(1);
  // A keeper would follow on without a vote.
  const { keepers } = rooms.topology.layout!;
  const from = rooms.serversOf(1).find((id) => id !== leader && !keepers.includes(id))!;
  move(from, neighbourOf(from));
  const { scheduler } = world;
  const isLetGo = () => !votersOf(raftOf(from).membership).includes(from);
  scheduler.run(scheduler.nowUs + 5_000_000, isLetGo);
  expect(isLetGo()).toBe(true);
  world.host(leader).pause();
  // After half a second a gateway asks any peer, which hides from outside whom it asked first.
  const { registry } = world.host(from).server!;
  const replicas = { group: () => world.host(from).server!.unit(1)!.group };
  const directions = new UnitLocator(from, registry as never, replicas as never, () => true);
  rooms.until('its copy hears no leader', () => !raftOf(from).hearsLeader, 1);
  expect(directions.leaderOf(1)).toBe(0);
  expect(directions.listed(1)).toEqual(expect.arrayContaining([...rooms.serversOf(1)]));
  expect(probeServers(world, new LoadAccounts(10, 1))).toEqual({ findings: [], checked: 5 });
});
