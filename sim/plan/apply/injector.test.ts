import { describe, expect, it } from 'vitest';
import { converged } from '../../check/settle.ts';
import { ScenarioLoad } from '../../testing/scenario-load.ts';
import { COSTS } from '../../world/costs.ts';
import { World } from '../../world/world.ts';
import type { Fault } from '../faults.ts';
import type { TimedFault } from '../plan.ts';
import { FaultInjector } from './injector.ts';

/**
 * Whether a fault takes effect depends on timing, so these tests use a fixed seed. The swarm tries
 * other seeds.
 */
const SEED = 1;
const SECOND_US = 1_000_000;

/** Injects the faults into a cluster under a light load, and asserts that it recovers. */
function live(faults: readonly TimedFault[], runMs: number, units = 2, seed = SEED) {
  const lines: string[] = [];
  const world = new World({
    seed,
    units,
    ...(faults.some(({ what }) => what.kind === 'slow cpu') && { costs: COSTS }),
    log: (_us, server, _level, text) => lines.push(`${server} ${text}`),
  });
  const { scheduler } = world;
  const until = (what: string, isSo: () => boolean) => {
    scheduler.run(scheduler.nowUs + 40 * SECOND_US, isSo);
    if (!isSo()) throw new Error(`not within 40 s: ${what}\n${lines.slice(-20).join('\n')}`);
  };
  world.start();
  const load = new ScenarioLoad(world, seed, 12);
  until('accounts', () => load.isReady);
  scheduler.run(scheduler.nowUs + SECOND_US / 2);
  load.start(100);
  const before = world.topology.servers.map(({ id }) => id);
  const planned = new FaultInjector(world, seed, faults);
  planned.schedule();
  scheduler.run(scheduler.nowUs + runMs * 1_000);
  planned.heal();
  load.stop();
  until('all answered', () => load.isIdle);
  until('operators done', () => planned.isSettled);
  until('all books equal', () => converged(world));
  expect(load.wrong).toEqual([]);
  return { world, planned, lines, before };
}

const CITY = { from: { zone: 'hz1' }, to: { zone: 'hz2' } } as const;

/** Schedules the faults one after another, without overlap. */
function inTurn(kinds: readonly Fault[], eachMs: number): TimedFault[] {
  return kinds.map((what, i) => ({ atMs: i * eachMs, forMs: eachMs / 2, what }));
}

describe('faults of a plan', () => {
  const cases: readonly [string, readonly Fault[]][] = [
    [
      'of processes',
      [
        { kind: 'crash', at: { leaderOf: 1 }, books: 'kept' },
        { kind: 'stop', at: { server: 2 } },
        { kind: 'pause', at: { rank: 0 } },
        { kind: 'slow cpu', at: { server: 1 }, times: 10 },
      ],
    ],
    [
      'of links',
      [
        { kind: 'cut', ...CITY },
        { kind: 'cut', from: { zone: 'hz1' }, to: { city: 'hz' }, oneWay: true },
        { kind: 'half-open', ...CITY },
        { kind: 'delay', ...CITY, ms: 40, jitterMs: 10 },
        { kind: 'loss', ...CITY, share: 0.2 },
        { kind: 'duplicate', ...CITY, share: 0.3 },
        { kind: 'reorder', ...CITY, share: 0.3 },
        { kind: 'clog', ...CITY },
        { kind: 'bandwidth', ...CITY, bytesPerMs: 20 },
      ],
    ],
    [
      'of disks',
      [
        { kind: 'slow disk', at: { server: 1 }, times: 50 },
        { kind: 'stalled disk', at: { server: 1 } },
        { kind: 'failed sync', at: { server: 3 } },
        { kind: 'slow books', at: { server: 2 }, times: 20 },
      ],
    ],
    [
      'of clocks',
      [
        { kind: 'clock jump', at: { server: 1 }, ms: 2_000 },
        { kind: 'clock drift', at: { server: 2 }, ppm: 100_000 },
      ],
    ],
  ];
  it.each(cases)('%s take effect, and leave a healthy cluster', (_name, kinds) => {
    // Write-back happens twice a second.
    const eachMs = kinds.some(({ kind }) => kind === 'slow books') ? 1_400 : 400;
    const { planned } = live(inTurn(kinds, eachMs), kinds.length * eachMs);
    expect(planned.records.map(({ text, bit }) => `${bit} ${text}`)).toEqual(
      planned.records.map(({ text }) => `true ${text}`),
    );
    expect(planned.records).toHaveLength(kinds.length);
  });

  it('that slow lookups down cut a server off only after its restart, and only meanwhile', () => {
    const at = { server: 2 };
    const world = new World({ seed: SEED, units: 1 });
    world.start();
    const planned = new FaultInjector(world, SEED, [
      { atMs: 0, forMs: null, what: { kind: 'slow lookup', at, ms: 500 } },
      { atMs: 200, forMs: 100, what: { kind: 'crash', at } },
    ]);
    planned.schedule();
    const startUs = world.scheduler.nowUs;
    const stateAt = (ms: number): boolean[] => {
      world.scheduler.run(startUs + ms * 1_000);
      const cuts = [world.network.faults(2, 1).cut, world.network.faults(3, 2).cut];
      return [...cuts, world.host(2).swallowsConnections, planned.records[0]!.bit];
    };
    expect(stateAt(199)).toEqual([false, false, false, false]);
    expect(stateAt(301)).toEqual([true, true, true, true]);
    expect(stateAt(799)).toEqual([true, true, true, true]);
    expect(stateAt(801)).toEqual([false, false, false, true]);
  });

  it('that are still active when the load ends are ended then', () => {
    const what = { kind: 'crash', at: { server: 1 } } as const;
    const { planned } = live([{ atMs: 200, forMs: null, what }], 1_500);
    expect(planned.records).toMatchObject([{ atMs: 200, endedMs: 1_500 }]);
  });

  it('that wipe a disk get the server replaced by one with all its data', () => {
    const { world, planned, before } = live(
      [{ atMs: 200, forMs: 500, what: { kind: 'wipe', at: { server: 2 } } }],
      2_000,
    );
    expect(before).toEqual([1, 2, 3]);
    expect(world.topology.servers.map(({ id, zone }) => `${id} ${zone}`)).toEqual([
      '1 hz1',
      '3 sh1',
      '4 hz2',
    ]);
    expect(world.members.map(({ id }) => id)).toEqual([1, 3, 4]);
    const { membership } = world.host(1).server!.units[0]!.group.raft;
    expect(membership.voters).toEqual([1, 3, 4]);
    expect(planned.records[0]).toMatchObject({ bit: true, endedMs: 700 });
  });

  it('that hit a zone with a lost server and its replacement hit the replacement once', () => {
    const { planned } = live(
      [
        { atMs: 0, forMs: null, what: { kind: 'balance' } },
        // This command makes the layout known, so the replacement is added before the removal.
        { atMs: 900, forMs: null, what: { kind: 'balance' } },
        { atMs: 1_000, forMs: 500, what: { kind: 'wipe', at: { server: 2 } } },
        { atMs: 1_501, forMs: 200, what: { kind: 'crash', at: { zone: 'hz2' } } },
      ],
      2_000,
    );
    expect(planned.records[3]!.text).toBe('crash at zone hz2 (server 4)');
  });

  // With the second seed, the peers don't know yet of the entries that the server lost. Only a
  // leader that counted its acknowledgement detects the loss.
  it.each([2, 222_166_237_218_914 >>> 0])(
    'that destroy synced writes leave a server that fetches them again, or is replaced (seed %i)',
    (seed) => {
      const { world, planned, lines } = live(
        [
          { atMs: 100, forMs: null, what: { kind: 'lying disk', at: { server: 1 } } },
          { atMs: 1_100, forMs: 400, what: { kind: 'crash', at: { server: 1 } } },
        ],
        2_500,
        2,
        seed,
      );
      expect(planned.records.map(({ bit }) => bit)).toEqual([true, true]);
      const isReplaced = world.members.some(({ id }) => id === 4);
      const hasFetched = lines.some((line) => line.includes('are fetched from the other servers'));
      expect(isReplaced || hasFetched).toBe(true);
    },
  );

  it('that damage a log take effect when it is read, and the server fetches what it lost', () => {
    const at = { server: 2 };
    const damage: Fault[] = [
      { kind: 'bit rot', at, places: 8 },
      { kind: 'lost write', at },
      { kind: 'misdirected write', at },
    ];
    for (const what of damage) {
      const { world, planned, lines } = live(
        [
          { atMs: 600, forMs: 0, what },
          { atMs: 640, forMs: 300, what: { kind: 'crash', at } },
        ],
        1_500,
      );
      expect(planned.records[0], what.kind).toMatchObject({ bit: true });
      expect(lines.join('\n'), what.kind).toContain(
        'the lost entries are fetched from the other servers',
      );
      expect(world.members.map(({ id }) => id)).toEqual([1, 2, 3]);
    }
  });

  it('that affected nothing are recorded as having no effect', () => {
    const at = { server: 3 };
    const { planned } = live(
      [
        { atMs: 0, forMs: 900, what: { kind: 'crash', at } },
        { atMs: 100, forMs: 100, what: { kind: 'crash', at } },
        { atMs: 100, forMs: 100, what: { kind: 'pause', at } },
        { atMs: 100, forMs: 100, what: { kind: 'stalled disk', at } },
        { atMs: 100, forMs: 100, what: { kind: 'failed sync', at } },
        { atMs: 100, forMs: 100, what: { kind: 'cut', from: at, to: { zone: 'sh1' } } },
        { atMs: 300, forMs: 0, what: { kind: 'bit rot', at: { server: 1 }, places: 3 } },
        { atMs: 300, forMs: null, what: { kind: 'lying disk', at: { server: 1 } } },
        { atMs: 300, forMs: 300, what: { kind: 'drain', zone: 'sh1' } },
      ],
      1_000,
    );
    expect(planned.records.map(({ bit }) => bit)).toEqual([true, ...new Array(8).fill(false)]);
  });
});
