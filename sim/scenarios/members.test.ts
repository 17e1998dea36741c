import { describe, expect, it } from 'vitest';
import { isJoint, isMember, membersOf, votersOnly } from '../../consensus/membership.ts';
import type { ClusterChange } from '../../server/core/registry/cluster-change.ts';
import { survivesAnyZone } from '../../server/core/replication/voters.fixture.ts';
import { REGISTRY_UNIT, type TopologyServer } from '../../server/core/topology.ts';
import { converged } from '../check/settle.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { Random } from '../world/random.ts';
import { World, type WorldOptions } from '../world/world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const SECOND_US = 1_000_000;
const place = (
  id: number,
  zone: string,
): Required<Omit<TopologyServer, 'certName' | 'formerPeerAddresses'>> => ({
  id,
  zone,
  address: `127.0.0.1:${7400 + id}`,
  peerAddress: `127.0.0.1:${7500 + id}`,
});
const TWO_TWO_ONE = [1, 2, 3, 4, 5].map((id) =>
  place(id, ['hz1', 'hz1', 'hz2', 'hz2', 'sh1'][id - 1]!),
);

const ONE_EACH = [1, 2, 3].map((id) => place(id, ['hz1', 'hz2', 'sh1'][id - 1]!));

function start({
  perSecond = 100,
  ...options
}: Partial<WorldOptions> & { perSecond?: number } = {}) {
  const world = new World({ seed, units: 3, ...options });
  world.start();
  const load = new ScenarioLoad(world, seed, 40);
  run(world, 'accounts', () => load.isReady);
  if (perSecond > 0) load.start(perSecond);
  return { world, load };
}

function run(world: World, what: string, until: () => boolean, seconds = 60): void {
  const { scheduler } = world;
  scheduler.run(scheduler.nowUs + seconds * SECOND_US, until);
  if (!until()) throw new Error(`not within ${seconds} s: ${what}`);
}

function pause(world: World, seconds: number): void {
  world.scheduler.run(world.scheduler.nowUs + seconds * SECOND_US, () => false);
}

function change(world: World, asked: ClusterChange): string {
  let answer: string | null = null;
  const host = world.hosts.find(({ server }) => server !== null)!;
  host.server!.changes.make(asked, (error) => {
    answer = error === null ? 'done' : error.code;
  });
  run(world, asked.change, () => answer !== null);
  return answer!;
}

/** The registry's group is one of a server's, too. */
const groups = (world: World, id: number) => {
  const { registry, units } = world.host(id).server!;
  return [registry.group, ...units.map(({ group }) => group)];
};
const running = (world: World) => world.hosts.filter(({ server }) => server !== null);
const leads = (world: World, id: number) =>
  groups(world, id).filter((group) => group.serving).length;
const voters = (world: World, through: number) =>
  groups(world, through).map(({ raft }) => raft.membership);
const allAre = (world: World, through: number, ids: readonly number[]) =>
  voters(world, through).every(
    (membership) =>
      JSON.stringify({ ...membership, follows: 0 }) === JSON.stringify(votersOnly(ids)),
  );

/** These servers vote or follow in all groups, and any one zone may be lost. */
const areMembers = (world: World, through: number, ids: readonly number[]) =>
  voters(world, through).every(
    (membership) =>
      !isJoint(membership) &&
      membersOf(membership).join() === ids.join() &&
      survivesAnyZone(membership, world.places),
  );

function finish(world: World, load: ScenarioLoad): string[] {
  load.stop();
  run(world, 'all answered', () => load.isIdle);
  run(world, 'all books equal', () => converged(world));
  return load.wrong;
}

describe('members', () => {
  it('a new server catches up under load, and takes the vote over from one that goes', () => {
    const { world, load } = start({ later: [place(4, 'hz1')] });
    run(world, '300 transfers', () => load.answered >= 300);
    world.startLater(4);
    expect(change(world, { change: 'addServer', server: place(4, 'hz1') })).toBe('done');
    run(world, 'its place', () =>
      [2, 4].every((through) => areMembers(world, through, [1, 2, 3, 4])),
    );
    expect(change(world, { change: 'removeServers', ids: [1] })).toBe('done');
    run(world, 'the removal', () => allAre(world, 4, [2, 3, 4]) && leads(world, 1) === 0);
    const before = load.answered;
    world.kill(1);
    run(world, '200 transfers more', () => load.answered >= before + 200);
    world.kill(2);
    run(world, '100 without a server of the first', () => load.answered >= before + 300);
    world.restart(2);
    load.stop();
    run(world, 'all answered', () => load.isIdle);
    const level = () => {
      const indexes = [2, 3, 4].map((id) =>
        world
          .host(id)
          .server!.units.map(({ machine }) => machine.index)
          .join(),
      );
      return new Set(indexes).size === 1;
    };
    run(world, 'the same index', level);
    const digests = [2, 3, 4].map((id) =>
      world
        .host(id)
        .server!.units.map(({ machine }) => machine.digest)
        .join(),
    );
    expect(new Set(digests).size).toBe(1);
  });

  it('a new server whose peers have compacted their logs gets snapshots, and then follows', () => {
    const installed: string[] = [];
    const { world, load } = start({
      later: [place(4, 'hz1')],
      server: { logKeepBytes: 6 << 10 },
      log: (_us, server, _level, text) => {
        if (server === 4 && text.includes('books installed')) installed.push(text);
      },
    });
    const compacted = (id: number) =>
      world.host(id).server!.units.every(({ firstLogIndex }) => firstLogIndex > 1);
    run(world, 'compaction', () => [1, 2, 3].every(compacted));
    world.startLater(4);
    expect(change(world, { change: 'addServer', server: place(4, 'hz1') })).toBe('done');
    run(world, 'its place', () =>
      [2, 4].every((through) => areMembers(world, through, [1, 2, 3, 4])),
    );
    run(world, 'all its books', () => installed.length >= 3);
    expect(finish(world, load)).toEqual([]);
  });

  it('a new server that leads the registry before it has its units takes and gives no vote too many', () => {
    const servers = [place(2, 'hz1'), place(3, 'hz2'), place(4, 'sh1')];
    const { world, load } = start({ servers, later: [place(1, 'hz1')], units: 1 });
    load.stop();
    world.startLater(1);
    const server = world.host(1).server!;
    const receive = server.receive.bind(server);
    server.receive = (from, message) =>
      (message.type !== 'raft' || message.unit === REGISTRY_UNIT) && receive(from, message);
    expect(change(world, { change: 'addServer', server: place(1, 'hz1') })).toBe('done');
    run(world, 'its lead', () => server.registry.group.serving);
    pause(world, 1);
    expect(server.units[0]!.machine.initialised).toBe(false);
    expect(server.registry.group.raft.membership).toMatchObject({
      voters: [1, 3, 4],
      learners: [2],
    });
  });

  it('refuses what would be wrong or unsafe, with the reason', () => {
    const { world, load } = start({ later: [place(4, 'sh1')] });
    load.stop();
    const add = (server: TopologyServer) => change(world, { change: 'addServer', server });
    const remove = (...ids: number[]) => change(world, { change: 'removeServers', ids });
    expect(add(place(2, 'hz2'))).toBe('member_exists');
    expect(add(place(4, 'nowhere'))).toBe('zone_unknown');
    expect(remove(9)).toBe('member_unknown');
    expect(remove(1, 2)).toBe('quorum_at_risk');
    expect(remove(1, 2, 3)).toBe('last_voter');
    expect(remove(3)).toBe('zone_loss_at_risk');
    expect(change(world, { change: 'drainZone', zone: 'nowhere' })).toBe('zone_unknown');
    world.kill(3);
    pause(world, 2);
    expect(remove(1)).toBe('quorum_at_risk');
    expect(change(world, { change: 'drainZone', zone: 'hz1' })).toBe('quorum_at_risk');
    expect(remove(3)).toBe('done');
    run(world, 'the removal', () => allAre(world, 1, [1, 2]));
    expect(add(place(3, 'sh1'))).toBe('server_id_used');
    expect(add(place(4, 'sh1'))).toBe('done');
    expect(add(place(5, 'sh1'))).toBe('change_in_flight');
    // The new server was never started, and nobody waits for it for ever.
    pause(world, 1);
    expect(remove(4)).toBe('done');
    run(world, 'its removal', () => allAre(world, 1, [1, 2]));
    expect(add(place(5, 'sh1'))).toBe('done');
  });

  it.each(
    ['hz1', 'hz2', 'sh1'].flatMap((zone) => [
      [zone, 'added and the old one removed'] as const,
      [zone, 'removed and a new one added'] as const,
    ]),
  )('zone %s may be lost at any moment while a server is %s', (zone, order) => {
    const random = new Random(seed, `${zone} ${order}`);
    const isAddedFirst = order.startsWith('added');
    const { world, load } = start({
      perSecond: 100,
      units: 2,
      servers: isAddedFirst ? ONE_EACH : TWO_TWO_ONE,
      later: [place(6, 'hz1')],
    });
    world.startLater(6);
    const add = { change: 'addServer', server: place(6, 'hz1') } as const;
    const remove = { change: 'removeServers', ids: [1] } as const;
    const changes: ClusterChange[] = isAddedFirst ? [add, remove] : [remove, add];
    const { scheduler } = world;
    const operate = () => {
      const host = world.hosts.find((other) => other.zone !== zone)!;
      if (changes.length === 0) return;
      host.server!.changes.make(changes[0]!, (error) => {
        if (error === null) changes.shift();
        scheduler.after(100_000, 'operator', operate);
      });
    };
    operate();
    // Both changes take some 300 ms.
    scheduler.run(scheduler.nowUs + random.below(400_000));
    const lost = world.hosts.filter((host) => host.zone === zone && host.server !== null);
    for (const { id } of lost) world.kill(id);
    const before = load.answered;
    run(world, '50 transfers without the zone', () => load.answered >= before + 50, 20);
    for (const { id } of lost) world.restart(id);
    run(world, 'the replacement', () =>
      areMembers(world, 2, isAddedFirst ? [2, 3, 6] : [2, 3, 4, 5, 6]),
    );
  });

  it.each([[[1, 1, 0]], [[1, 1, 1]]] as const)(
    'a drained zone leads nothing, loses no request, and leads its share again: weights %j',
    (leaderWeights) => {
      const { world, load } = start({ leaderWeights, units: 6, perSecond: 0 });
      const share = 6 / leaderWeights.filter((weight) => weight > 0).length;
      const unitsLed = (id: number) =>
        world.host(id).server!.units.filter(({ group }) => group.serving).length;
      run(world, 'all at home', () => unitsLed(1) === share && unitsLed(2) === share);
      load.start(100);
      expect(change(world, { change: 'drainZone', zone: 'hz1' })).toBe('done');
      run(world, 'an empty zone', () => leads(world, 1) === 0, 5);
      const before = load.answered;
      world.kill(1);
      run(world, '50 transfers', () => load.answered >= before + 50);
      world.restart(1);
      run(world, 'it is back', () => groups(world, 1).every(({ leader }) => leader !== 0));
      // With nothing to do simulated seconds cost little, so this may take long.
      load.stop();
      pause(world, 4);
      expect(leads(world, 1)).toBe(0);
      load.start(100);
      expect(change(world, { change: 'restoreZone', zone: 'hz1' })).toBe('done');
      run(world, 'all at home again', () => unitsLed(1) === share && unitsLed(2) === share);
      expect(finish(world, load)).toEqual([]);
    },
  );

  it('a 2-2-1 unit that lost a zone shrinks to those that are left, survives one more, and grows back', () => {
    const { world, load } = start({ servers: TWO_TWO_ONE, server: { shrinkAfterMs: 2_000 } });
    run(world, '100 transfers', () => load.answered >= 100);
    world.kill(1);
    world.kill(2);
    run(world, 'the shrinking', () =>
      voters(world, 3).every(
        (membership) => membership.voters.join() === '3,4,5' && membership.outgoing.length === 0,
      ),
    );
    const before = load.answered;
    world.kill(4);
    run(world, '100 with two of five', () => load.answered >= before + 100);
    for (const id of [1, 2, 4]) world.restart(id);
    run(world, 'all five vote', () => allAre(world, 3, [1, 2, 3, 4, 5]));
    expect(running(world)).toHaveLength(5);
    expect(finish(world, load)).toEqual([]);
  });

  it('a removal survives the end of the leader that made it', () => {
    const { world, load } = start({ later: [place(4, 'sh1')] });
    world.startLater(4);
    change(world, { change: 'addServer', server: place(4, 'sh1') });
    run(world, 'its place', () => areMembers(world, 4, [1, 2, 3, 4]));
    expect(change(world, { change: 'removeServers', ids: [3] })).toBe('done');
    const leader = world.hosts.find(({ server }) => server?.registry.group.serving === true)!;
    world.kill(leader.id);
    const through = [1, 2, 4].find((id) => id !== leader.id)!;
    run(world, 'the removal', () => allAre(world, through, [1, 2, 4]));
    const before = load.answered;
    run(world, '100 more', () => load.answered >= before + 100);
  });

  it("a removed server that is cut off from the registry's leader leads no longer than its followers let it", () => {
    const { world, load } = start();
    const unitsLed = (id: number) =>
      world.host(id).server!.units.filter(({ group }) => group.serving).length;
    run(world, 'all at home', () => unitsLed(2) === 2 && groups(world, 1)[0]!.serving);
    world.network.cut(1, 2);
    world.network.cut(2, 1);
    pause(world, 2);
    expect(change(world, { change: 'removeServers', ids: [2] })).toBe('done');
    pause(world, 2);
    // The removed server has not heard of its removal, and leads on with the third one. It may
    // have won the unit of the server from which it is cut off, too.
    expect(unitsLed(2)).toBeGreaterThanOrEqual(2);
    run(world, 'the removal', () => allAre(world, 3, [1, 3]) && leads(world, 2) === 0, 30);
    world.kill(2);
    const before = load.answered;
    run(world, '200 more', () => load.answered >= before + 200);
  });

  it('nor does one whose vote goes to a server that stands by, though only the leader can tell that this one is close', () => {
    const { world, load } = start({ later: [place(4, 'hz2')] });
    world.startLater(4);
    expect(change(world, { change: 'addServer', server: place(4, 'hz2') })).toBe('done');
    const isLedBySecond = () => groups(world, 2).some(({ serving }) => serving);
    const isLedByFirst = () => groups(world, 1)[0]!.serving;
    run(world, 'its place', () => areMembers(world, 4, [1, 2, 3, 4]));
    // For a moment the second server may lead a unit that is not at home there, and gives it up.
    run(world, 'all at home', () => groups(world, 2)[1]!.serving && isLedByFirst());
    world.network.cut(1, 2);
    world.network.cut(2, 1);
    pause(world, 2);
    expect(change(world, { change: 'removeServers', ids: [2] })).toBe('done');
    pause(world, 2);
    expect(isLedBySecond()).toBe(true);
    run(world, 'the removal', () => allAre(world, 3, [1, 3, 4]) && !isLedBySecond(), 30);
    world.kill(2);
    const before = load.answered;
    run(world, '200 more', () => load.answered >= before + 200);
  });

  it("a removed server steps aside by itself where no other voter hears the unit's leader, which has not heard of it", () => {
    const { world, load } = start({
      perSecond: 0,
      later: [place(4, 'hz2')],
      leaderWeights: [1, 1, 1],
    });
    const isHome = () => groups(world, 3)[2]!.serving;
    run(world, 'all at home', () => isHome() && groups(world, 1)[0]!.serving);
    world.network.cut(1, 3);
    world.network.cut(3, 1);
    pause(world, 2);
    world.startLater(4);
    expect(change(world, { change: 'addServer', server: place(4, 'hz2') })).toBe('done');
    run(world, 'its place', () => areMembers(world, 4, [1, 2, 3, 4]));
    run(world, 'the way home', isHome);
    expect(change(world, { change: 'removeServers', ids: [2] })).toBe('done');
    run(world, 'the removal', () => allAre(world, 4, [1, 3, 4]));
    world.kill(2);
    load.start(100);
    run(world, '20 transfers', () => load.answered >= 20);
    // The third server has not heard of the fourth either, and would commit nothing with a voter of
    // unknown zone.
    const unit = groups(world, 4)[2]!;
    unit.raft.takeOver();
    pause(world, 15);
    expect(world.host(3).server!.health.problem).toBe('registry behind');
    expect(unit.serving).toBe(true);
    world.network.heal();
    run(world, 'the way home again', isHome);
    expect(world.host(3).server!.health.problem).toBeNull();
  });

  it('a removed server stays out though a unit is led again by one that has not heard of the removal', () => {
    const { world, load } = start({ servers: TWO_TWO_ONE });
    load.stop();
    const isHome = () => groups(world, 3)[1]!.serving;
    run(world, 'all at home', () => isHome() && groups(world, 1)[0]!.serving);
    world.network.cut(1, 3);
    world.network.cut(3, 1);
    pause(world, 2);
    expect(change(world, { change: 'removeServers', ids: [4] })).toBe('done');
    const isIn = () => groups(world, 2).some(({ raft }) => isMember(raft.membership, 4));
    run(world, 'the removal', () => !isIn());
    run(world, 'the way home', isHome);
    expect(world.host(3).server!.registry.topology!.servers).toHaveLength(5);
    const { scheduler } = world;
    scheduler.run(scheduler.nowUs + 30 * SECOND_US, isIn);
    expect(isIn()).toBe(false);
    // Who follows without a vote, and can't hear the new leader, must go on too.
    world.kill(4);
    const before = load.answered;
    load.start(100);
    run(world, '100 transfers', () => load.answered >= before + 100, 20);
  });
});
