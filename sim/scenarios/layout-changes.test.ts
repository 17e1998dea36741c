import { describe, expect, it } from 'vitest';
import { votersOf } from '../../consensus/membership.ts';
import { RESULT_WORDS } from '../../ledger/layout.ts';
import { AccountBit, accountOf, transferOf } from '../../ledger/model/fields.ts';
import { slotOf } from '../../ledger/slot.ts';
import { CREATED } from '../../ledger/status.ts';
import { idWords, packAccounts, packTransfers } from '../../ledger/testing/records.ts';
import { slotOwners } from '../../server/core/topology.ts';
import { LayoutWorld } from '../testing/layout-world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;

const ascending = (a: number, b: number) => a - b;

const FIVE_ROOMS = {
  zones: [
    { name: 'bj1', city: 'bj', leaderWeight: 0 },
    { name: 'hz1', city: 'hz', leaderWeight: 1 },
    { name: 'hz2', city: 'hz', leaderWeight: 1 },
    { name: 'sh1', city: 'sh', leaderWeight: 0 },
    { name: 'sh2', city: 'sh', leaderWeight: 0 },
  ],
  servers: ['hz1', 'hz2', 'sh1', 'sh2', 'bj1'].map((zone, i) => ({ id: i + 1, zone })),
  copies: 3,
};

it('goes from three zones to five and back under load', () => {
  const rooms = new LayoutWorld({ seed, units: 4 });
  expect(rooms.change({ change: 'balance' })).toBe('done');
  expect(rooms.addZone({ name: 'sh2', city: 'sh', leaderWeight: 1 })).toBe('done');
  expect(rooms.addZone({ name: 'bj1', city: 'bj', leaderWeight: 1 })).toBe('done');
  const added = [rooms.addServer('sh2'), rooms.addServer('bj1')];
  expect(added.map((id) => rooms.world.host(id).books.size)).toEqual([0, 0]);
  expect(rooms.change({ change: 'balance' })).toBe('done');
  rooms.settle();
  expect([1, 2, 3, 4].map((unit) => rooms.leaderOf(unit)).sort(ascending)).toEqual([1, 2, 4, 5]);
  expect(rooms.change({ change: 'removeZone', zone: 'bj1' })).toBe('zone_in_use');
  for (const id of added) {
    rooms.until(
      'removed',
      () => rooms.changeCluster({ change: 'removeServers', ids: [id] }) === 'done',
    );
    rooms.settle();
    rooms.until('let go', () =>
      rooms.topology.layout!.placements.every(({ servers }) => !servers.includes(id)),
    );
    rooms.world.kill(id);
  }
  for (const zone of ['sh2', 'bj1'])
    expect(rooms.change({ change: 'removeZone', zone })).toBe('done');
  expect(rooms.topology.zones.map(({ name }) => name)).toEqual(['hz1', 'hz2', 'sh1']);
  for (const unit of [1, 2, 3, 4])
    expect(rooms.serversOf(unit).toSorted(ascending)).toEqual([1, 2, 3]);
  expect(rooms.finish()).toEqual([]);
});

it('spreads the units of nine founders, and lets one server per zone vote in the registry', () => {
  const servers = Array.from({ length: 9 }, (_, i) => ({
    id: i + 1,
    zone: ['hz1', 'hz2', 'sh1'][i % 3]!,
  }));
  const rooms = new LayoutWorld({ seed, units: 6, servers, copies: 3 });
  rooms.until('spread', () => rooms.serversOf(6).length === 3);
  rooms.settle();
  const { keepers } = rooms.topology.layout!;
  const held = servers.map(({ id }) => rooms.world.host(id).books.size);
  expect(held).toEqual(servers.map(({ id }) => (keepers.includes(id) ? 6 : 2)));
  const voters = votersOf(rooms.world.host(1).server!.registry.group.raft.membership);
  expect(voters.map((id) => servers[id - 1]!.zone).sort()).toEqual(['hz1', 'hz2', 'sh1']);
  expect(rooms.finish()).toEqual([]);
});

it.each([
  ['the log', {}],
  ['the books', { logKeepBytes: 1 }],
])(
  'moves the leading replica away and back by %s, and the new server takes the lead',
  (_, server) => {
    const servers = ['hz1', 'hz2', 'sh1', 'hz2'].map((zone, i) => ({ id: i + 1, zone }));
    const rooms = new LayoutWorld({ seed, units: 2, servers, copies: 3, server });
    rooms.until('spread', () => rooms.serversOf(2).length === 3);
    rooms.settle();
    const unit = [1, 2].find((one) => rooms.serversOf(one)[0] !== 1)!;
    const from = rooms.serversOf(unit)[0]!;
    const to = from === 2 ? 4 : 2;
    for (const move of [
      { from, to },
      { from: to, to: from },
    ]) {
      rooms.pause(3);
      rooms.lines.length = 0;
      expect(rooms.change({ change: 'moveUnit', unit, ...move })).toBe('done');
      expect(rooms.change({ change: 'moveUnit', unit, ...move })).toBe('move_under_way');
      rooms.settle();
      const saying = (text: string) =>
        rooms.lines
          .filter((line) => line.text === `unit ${unit}: ${text}`)
          .map((line) => line.server);
      expect(saying('leading')).toEqual([move.to]);
      expect(saying("this server's replica was deleted")).toEqual([move.from]);
      expect(saying('books installed')).toEqual('logKeepBytes' in server ? [move.to] : []);
    }
    expect(rooms.finish()).toEqual([]);
  },
);

it('goes on without its first city once commits survive one, and keeps that rule meanwhile', () => {
  const rooms = new LayoutWorld({ seed, units: 4, ...FIVE_ROOMS });
  rooms.until('spread', () => rooms.serversOf(4).length === 3);
  expect(rooms.change({ change: 'survive', survives: 'city' })).toBe('done');
  rooms.settle();
  for (const id of [1, 2]) rooms.world.kill(id);
  rooms.until('all are led', () => [1, 2, 3, 4].every((unit) => rooms.leaderOf(unit) !== 0), 2);
  rooms.pause(2);
  expect(rooms.change({ change: 'survive', survives: 'zone' })).toBe('city_silent');
  for (const id of [1, 2]) rooms.world.restart(id);
  rooms.pause(1);
  expect(rooms.change({ change: 'survive', survives: 'zone' })).toBe('done');
  rooms.settle();
  expect(rooms.finish()).toEqual([]);
});

it('replaces the only replica in the second city when that is lost for good', () => {
  const zones = FIVE_ROOMS.zones.slice(1);
  const servers = FIVE_ROOMS.servers.slice(0, 4);
  const rooms = new LayoutWorld({
    seed,
    units: 2,
    zones,
    servers,
    copies: 3,
    server: { logKeepBytes: 1 },
  });
  rooms.until('spread', () => rooms.serversOf(2).length === 3);
  expect(rooms.change({ change: 'survive', survives: 'city' })).toBe('done');
  rooms.settle();
  rooms.pause(3);
  const unit = [1, 2].find((one) => rooms.serversOf(one).includes(3))!;
  const leader = rooms.waitForLeader(unit);
  for (const id of [3, leader]) rooms.world.kill(id);
  rooms.world.restart(leader);
  rooms.pause(3);
  expect(rooms.leaderOf(unit)).toBe(0);
  rooms.until(
    'removed',
    () => rooms.changeCluster({ change: 'removeServers', ids: [3] }) === 'done',
  );
  rooms.until('replaced', () => rooms.serversOf(unit).includes(4));
  rooms.settle();
  expect(rooms.lines).toContainEqual({ server: 4, text: `unit ${unit}: books installed` });
  expect(rooms.finish()).toEqual([]);
});

it('hands leaders over when weights change, with placements and without', () => {
  const rooms = new LayoutWorld({ seed, units: 4 }, 0);
  const leaders = () => [1, 2, 3, 4].map((unit) => rooms.leaderOf(unit)).sort(ascending);
  expect(rooms.change({ change: 'setZone', zone: 'hz1', leaderWeight: 75 })).toBe('done');
  expect(rooms.change({ change: 'setZone', zone: 'hz2', leaderWeight: 25 })).toBe('done');
  rooms.settle();
  expect(leaders()).toEqual([1, 1, 1, 2]);
  expect(rooms.change({ change: 'balance' })).toBe('done');
  expect(rooms.change({ change: 'setZone', zone: 'hz1', leaderWeight: 0 })).toBe('done');
  expect(rooms.change({ change: 'setZone', zone: 'hz2', leaderWeight: 0 })).toBe('no_leading_zone');
  rooms.settle();
  expect(leaders()).toEqual([2, 2, 2, 2]);
});

it('replaces a removed full replica while all units are on all servers', () => {
  const rooms = new LayoutWorld({ seed, units: 1 }, 0);
  expect(rooms.change({ change: 'setKeepers', keepers: [1, 2] })).toBe('done');
  rooms.addServer('hz2');
  rooms.until(
    'removed',
    () => rooms.changeCluster({ change: 'removeServers', ids: [2] }) === 'done',
  );
  rooms.until('a successor', () => !rooms.topology.layout!.keepers.includes(2));
  expect(rooms.topology.layout!.keepers).toEqual([1, 3]);
});

it('names one full replica at the first placement, though a server is silent just then', () => {
  const rooms = new LayoutWorld({ seed, units: 2 }, 0);
  rooms.pause(1);
  rooms.world.kill(3);
  // The server still counts as heard, but its release is no longer known.
  rooms.pause(0.5);
  expect(rooms.change({ change: 'balance' })).toBe('done');
  expect(rooms.topology.layout).toMatchObject({ keepers: [3] });
});

it('keeps the two full replicas that release 0.2.0 has named, until an operator names fewer', () => {
  const rooms = new LayoutWorld({ seed, units: 2 }, 0);
  const leader = rooms.world.hosts.find(({ server }) => server!.registry.group.serving)!;
  leader.server!.registry.revise({ keepers: [1, 3] });
  rooms.pause(3);
  const none = { change: 'setKeepers', keepers: [] } as const;
  expect(rooms.topology.layout).toMatchObject({ keepers: [1, 3] });
  expect(rooms.change(none)).toBe('done');
  rooms.settle();
  expect(rooms.topology.layout!.keepers).toEqual([]);
  expect(rooms.finish()).toEqual([]);
});

describe('a server without replicas', () => {
  /** Returns the statuses of two payments, of which the second spends what the first brings. */
  function relayWhileCutOff(): number[] | null {
    const rooms = new LayoutWorld({ seed, units: 3 }, 0);
    const { world } = rooms;
    expect(rooms.change({ change: 'balance' })).toBe('done');
    expect(rooms.addZone({ name: 'sh2', city: 'sh', leaderWeight: 0 })).toBe('done');
    const id = rooms.addServer('sh2');
    expect(world.host(id).books.size).toBe(0);
    const ids = Array.from({ length: 30 }, (_, i) => 900_000n + BigInt(i));
    const byUnit = Map.groupBy(ids, (one) => slotOwners(3)[slotOf(idWords(one), 0)]);
    const [bank, payer, shop] = [byUnit.get(1)![0]!, byUnit.get(2)![0]!, byUnit.get(2)![1]!];
    const ledger = 978;
    const accounts = [bank, payer, shop].map((one) =>
      accountOf({ id: one, ledger, flags: one === payer ? AccountBit.debitsLimited : 0 }),
    );
    world.host(1).server!.gateway.createAccounts(packAccounts(accounts), 3, () => {});
    world.kill(id);
    rooms.pause(1);
    world.restart(id);
    rooms.pause(1);
    for (const other of [1, 2, 3]) world.network.cut(other, id);
    rooms.pause(1);
    const relay = packTransfers([
      transferOf({ id: 1n, debit: bank, credit: payer, ledger }),
      transferOf({ id: 2n, debit: payer, credit: shop, ledger }),
    ]);
    let statuses: number[] | null = null;
    world.host(id).server!.gateway.createTransfers(relay, 2, false, (_error, words) => {
      statuses = [words[0]!, words[RESULT_WORDS]!];
    });
    world.network.heal();
    rooms.pause(3);
    return statuses;
  }

  it('keeps the order of a request that comes while it hears nobody', () => {
    expect(relayWhileCutOff()).toEqual([CREATED, CREATED]);
  });
});
