import { describe, expect, it } from 'vitest';
import { drawPlan, SMALL_PLANS } from './draw.ts';
import type { Fault } from './faults.ts';
import { FAULT_KINDS } from './faults.ts';
import { parsePlan } from './parse.ts';
import type { TimedFault } from './plan.ts';
import { unsurvivable } from './survivable.ts';

const SEEDS = Array.from({ length: 1_500 }, (_, i) => i + 1);

describe('a randomly drawn plan', () => {
  it('depends only on its seed', () => {
    expect(drawPlan(7)).toEqual(drawPlan(7));
    expect(drawPlan(7)).not.toEqual({ ...drawPlan(8), seed: 7 });
  });

  it('is valid, and contains only what the cluster must survive', () => {
    for (const seed of SEEDS) {
      const plan = drawPlan(seed);
      expect(parsePlan(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
      expect(unsurvivable(plan)).toBe(null);
      expect(plan.faults.length > 0).toBe(plan.cores === undefined && plan.load.perSecond < 1_000);
    }
  });

  it('covers, over many seeds, every kind of fault and target', () => {
    const plans = SEEDS.map(drawPlan);
    const faults = [...plans, ...SEEDS.slice(0, 20).map(SMALL_PLANS.disks)].flatMap((plan) =>
      plan.faults.map(({ what }) => what),
    );
    const seen = new Set(faults.map(({ kind }) => kind));
    expect([...seen].sort()).toEqual([...FAULT_KINDS].sort());
    const targets = new Set(
      faults.flatMap((what) => ('at' in what ? [Object.keys(what.at)[0]] : [])),
    );
    expect(targets).toEqual(new Set(['city', 'leaderOf', 'rank', 'server', 'zone']));
    for (const field of ['topology', 'weights', 'units'] as const) {
      expect(new Set(plans.map((plan) => plan[field])).size, field).toBeGreaterThan(1);
    }
    for (const share of ['crossings', 'twoPhase', 'chains', 'reads', 'repeats'] as const) {
      expect(
        plans.some(({ load }) => load[share] === 0) && plans.some(({ load }) => load[share] > 0),
      ).toBe(true);
    }
  });
});

it('sometimes starts a server with a clock that is years ahead, or years behind', () => {
  const offsetsMs = SEEDS.flatMap((seed) => drawPlan(seed).faults).flatMap(({ what }) =>
    what.kind === 'clock jump' ? [what.ms] : [],
  );
  const yearMs = 365 * 86_400_000;
  expect(Math.max(...offsetsMs)).toBeGreaterThan(10 * yearMs);
  expect(Math.min(...offsetsMs)).toBeLessThan(-10 * yearMs);
});

it('sometimes starves the servers of CPU, and sometimes overloads them too', () => {
  const busy = SEEDS.map(drawPlan).filter(({ cores }) => cores !== undefined);
  expect(busy.length).toBeGreaterThan(SEEDS.length / 20);
  const surging = busy.filter(({ load }) => load.surge !== undefined);
  expect(surging.length).toBeGreaterThan(busy.length / 3);
  expect(surging.length).toBeLessThan(busy.length);
});

describe('what a cluster need not survive', () => {
  const timed = (what: Fault, atMs = 0, forMs: number | null = null): TimedFault => ({
    atMs,
    forMs,
    what,
  });
  const [one, two] = [{ server: 1 }, { server: 2 }];

  it.each([
    ['two disks wiped', [timed({ kind: 'wipe', at: one }), timed({ kind: 'wipe', at: two })]],
    [
      'one wiped and one that rots',
      [timed({ kind: 'wipe', at: one }), timed({ kind: 'bit rot', at: two, places: 1 })],
    ],
    ['a zone of two servers wiped', [timed({ kind: 'wipe', at: { zone: 'hz1' } })]],
    [
      'a lying disk, and another server down',
      [timed({ kind: 'lying disk', at: one }), timed({ kind: 'crash', at: two })],
    ],
    [
      'a lying disk whose server is back before the others have a leader',
      [timed({ kind: 'lying disk', at: one }), timed({ kind: 'crash', at: one }, 900, 200)],
    ],
  ] as const)('%s', (_name, faults) => {
    expect(unsurvivable({ faults })).not.toBe(null);
  });

  it('a wipe while commits need two cities, unless all units stay in three', () => {
    const faults = [timed({ kind: 'wipe', at: one })];
    const rooms = { topology: '1-1-1-1-1', survives: 'city' } as const;
    expect(unsurvivable({ ...rooms, faults })).toBe(null);
    expect(unsurvivable({ ...rooms, faults: [...faults, timed({ kind: 'balance' })] })).not.toBe(
      null,
    );
    expect(unsurvivable({ ...rooms, topology: '1-1-1', faults })).not.toBe(null);
  });

  it('does not include all servers down, and one with a corrupt log', () => {
    const faults = [
      timed({ kind: 'bit rot', at: one, places: 3 }),
      timed({ kind: 'crash', at: { city: 'hz' } }),
      timed({ kind: 'crash', at: { zone: 'sh1' } }),
    ];
    expect(unsurvivable({ faults })).toBe(null);
  });
});
