import { describe, expect, it } from 'vitest';
import type { ServerId } from '../../consensus/types.ts';
import { findCut } from '../../server/core/promotion/cut.ts';
import { loadSurvivor } from '../../server/core/promotion/survivor.ts';
import { LayoutWorld } from '../testing/layout-world.ts';
import { BUCKET_URL } from '../world/bucket.ts';
import type { WorldOptions } from '../world/world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const FAR = 3;
const SET = { change: 'survive', survives: 'city', arbiter: BUCKET_URL } as const;
const AWAY = { isAway: true, slowUs: 0, loss: 0 };
const arbiterTimes = { aloneMs: 600, steadyMs: 1_000, readMs: 200 };

const placed = (...zones: string[]) => zones.map((zone, i) => ({ id: i + 1, zone }));

function bank(options: Partial<WorldOptions> = {}) {
  const rooms = new LayoutWorld({ seed, units: 2, server: { arbiterTimes }, ...options }, 20);
  const { world } = rooms;
  const says = (what: string) => rooms.until(what, () => world.bucket.newest?.says === what, 20);
  const books = (): boolean => {
    rooms.pause(0.3);
    const commits = () =>
      [1, 2].map((unit) =>
        Math.max(...world.hosts.map(({ server }) => server?.unit(unit)?.group.raft.commit ?? 0)),
      );
    const before = commits();
    rooms.pause(1);
    return commits().every((commit, i) => commit > before[i]!);
  };
  const cut = (a: ServerId, b: ServerId) => {
    world.network.cut(a, b);
    world.network.cut(b, a);
  };
  const set = () => {
    rooms.until('the arbiter is set', () => rooms.change(SET) === 'done', 10);
    says('both');
  };
  rooms.pause(0.5);
  return { rooms, world, says, books, cut, set };
}

describe('an arbiter', () => {
  it.each([
    ['two far servers', { servers: placed('hz1', 'hz2', 'sh1', 'sh1') }, 'arbiter_topology'],
    ['one zone in the first city', { servers: placed('hz1', 'hz1', 'sh1') }, 'arbiter_topology'],
    ['a far server that leads', { leaderWeights: [1, 1, 1] as const }, 'arbiter_topology'],
  ])('is refused with %s', (_, options, code) => {
    expect(bank(options).rooms.change(SET)).toBe(code);
  });

  it('lets the far server be replaced while the first city is alone, but never doubled', () => {
    const { rooms, world, says, books, set } = bank();
    set();
    const second = { id: 9, zone: 'sh1', address: 'sh:1', peerAddress: 'sh:2' };
    expect(rooms.changeCluster({ change: 'addServer', server: second })).toBe('second_far_server');
    const remove = { change: 'removeServers', ids: [FAR], acceptRisk: true } as const;
    expect(rooms.changeCluster(remove)).toBe('quorum_at_risk');
    world.kill(FAR);
    says('alone');
    expect(books()).toBe(true);
    expect(rooms.changeCluster(remove)).toBe('done');
    const added = rooms.addServer('sh1');
    says('both');
    expect(world.bucket.records.map(({ far }) => far)).toEqual([FAR, FAR, added]);
    expect(rooms.finish()).toEqual([]);
  });

  it('is not needed while one zone of the first city and the far server remain', () => {
    const { rooms, world, books, set } = bank();
    set();
    world.kill(1);
    rooms.pause(2);
    expect(books()).toBe(true);
    // A zone that could not commit alone must not stand in the way of a promotion.
    world.host(FAR).diskSlowness = 10_000;
    rooms.pause(2);
    expect(world.bucket.records).toHaveLength(1);
  });

  it('lets the first city go on without a far server that answers and stores nothing', () => {
    const { world, says, books, set } = bank();
    set();
    world.host(FAR).diskSlowness = 100_000;
    says('alone');
    expect(books()).toBe(true);
  });

  it('is never used by the far server, whatever that leads', () => {
    const { rooms, world, cut, set } = bank();
    set();
    const far = world.host(FAR).server!;
    far.registry.group.raft.takeOver();
    rooms.until('the far server leads', () => far.registry.group.serving);
    for (const id of [1, 2]) cut(id, FAR);
    for (const id of [1, 2]) world.bucket.faults.set(id, AWAY);
    rooms.pause(3);
    expect([world.bucket.records.length, far.registry.group.raft.membership.isWaived]).toEqual([
      1,
      undefined,
    ]);
  });

  it('waits for placed units, and helps one whose leader alone has lost the far server', () => {
    const servers = placed('hz1', 'hz2', 'sh1', 'hz1', 'hz2');
    const { rooms, world, says, books, cut, set } = bank({ servers, copies: 3 });
    rooms.until('units are placed', () => rooms.serversOf(1).length > 0);
    rooms.settle();
    set();
    const { leader } = world.host(1).server!.registry.group;
    cut([1, 2].map((unit) => rooms.waitForLeader(unit)).find((id) => id !== leader)!, FAR);
    says('alone');
    expect(books()).toBe(true);
    rooms.pause(3);
    expect(world.bucket.newest!.says).toBe('alone');
    world.network.heal();
    says('both');
    expect(rooms.finish()).toEqual([]);
  });

  it('is changed and dropped without its bucket, and none of its waivers counts afterwards', () => {
    const { rooms, world, says, books, set } = bank();
    set();
    expect(rooms.change({ ...SET, arbiter: 's3://other/bank' })).toBe('done');
    rooms.until('the other says both', () => world.bucket.records.length === 3);
    const records = world.bucket.records.map(
      ({ generation, says: what }) => `${generation} ${what}`,
    );
    expect(records).toEqual(['1 both', '1 alone', '3 both']);
    says('both');
    for (const id of [1, 2, FAR]) world.bucket.faults.set(id, AWAY);
    expect(books()).toBe(true);
    const raft = () => world.host(rooms.waitForLeader(1)).server!.unit(1)!.group.raft;
    const usable = raft().membership.waiver! + 2;
    expect(rooms.change({ change: 'survive', survives: 'city' })).toBe('done');
    expect(rooms.change({ change: 'survive', survives: 'zone' })).toBe('change_in_flight');
    rooms.until('it is dropped', () => rooms.topology.layout!.arbiter === undefined);
    expect(raft().waive(usable)).toMatchObject({ refused: 'membership_invalid' });
    rooms.pause(0.5);
    world.bucket.faults.clear();
    world.kill(FAR);
    rooms.pause(2);
    expect(books()).toBe(false);
    const far = world.host(FAR);
    const survivor = loadSurvivor(FAR, far.readLog(), (unit) => far.books.get(unit)!);
    expect(findCut(survivor).isLossless).toBe(true);
  });

  it('gives way to `survive zone` after a far server that is gone for good', () => {
    const { rooms, world, says, books, set } = bank();
    set();
    world.kill(FAR);
    says('alone');
    rooms.pause(1);
    const zone = { change: 'survive', survives: 'zone' } as const;
    expect(rooms.change(zone)).toBe('city_silent');
    const remove = { change: 'removeServers', ids: [FAR], acceptRisk: true } as const;
    expect([rooms.changeCluster(remove), rooms.change(zone)]).toEqual(['done', 'done']);
    rooms.until('it is dropped', () => rooms.topology.layout!.survives === 'zone');
    expect([rooms.topology.layout!.arbiter, books()]).toEqual([undefined, true]);
  });
});
