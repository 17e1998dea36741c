import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ServerId } from '../../../consensus/types.ts';
import { preferredLeader, sitesOf, type Topology, votersOfList } from '../topology.ts';
import { decide, layoutSummary } from './decide.ts';
import { isLayoutRefusal } from './decision.ts';
import { without } from './lists.ts';
import { Planner, targetOf } from './planner.ts';
import { revised } from './revision.ts';
import { countOf, outlivesLossOf } from './risk.ts';
import { arrived, balanced, decided, situationOf, topologyOf } from './situation.fixture.ts';
import { nextSteps } from './steps.ts';

const THREE = ['hz1', 'hz2', 'sh1'];
const FIVE = [...THREE, 'sh2', 'bj1'];
const NINE = [...THREE, ...THREE, ...THREE];
const listsOf = ({ layout }: Topology) => layout!.placements.map(targetOf);
const counts = (topology: Topology, ids: readonly ServerId[]) =>
  topology.servers.map(({ id }) => ids.filter((one) => one === id).length);

/** Does what the registry's leader does until nothing moves, and checks each step. */
function carriedOut(
  start: Topology,
  siteOf = sitesOf(start),
): { topology: Topology; copied: number } {
  let copied = 0;
  for (let topology = start; ;) {
    const situation = { ...situationOf(topology), siteOf };
    const planner = new Planner(topology, siteOf, () => true);
    const aims = new Map(
      topology.layout!.placements.map(({ unit }) => [unit, planner.repaired(unit)]),
    );
    const placements = nextSteps(situation, aims);
    if (placements.length === 0) return { topology, copied };
    const moves = placements.map(({ servers, before = servers }) => ({
      before,
      servers,
      coming: without(servers, before),
    }));
    const into = moves.flatMap(({ coming }) => coming);
    const outOf = moves.flatMap(({ before, servers, coming }) =>
      coming.length > 0 ? [...new Set([before[0], ...without(before, servers)])] : [],
    );
    expect([new Set(into).size, new Set(outOf).size]).toEqual([into.length, outOf.length]);
    for (const { servers, coming } of moves) {
      expect(coming.length).toBeLessThanOrEqual(1);
      expect(outlivesLossOf('zone', votersOfList(servers), siteOf)).toBe(true);
    }
    copied += into.length;
    topology = arrived(revised(topology, { placements }));
  }
}

describe('a balanced cluster', () => {
  it('of nine servers has as many replicas on each, and its full replicas lead nothing', () => {
    const topology = balanced(revised(topologyOf(NINE, 12), { keepers: [1, 3] }));
    expect(topology.layout!.keepers).toEqual([1, 3]);
    const lists = listsOf(topology);
    expect(counts(topology, lists.flat())).toEqual(new Array(9).fill(4));
    expect(
      counts(
        topology,
        lists.map((list) => list[0]!),
      ),
    ).toEqual([0, 2, 0, 3, 2, 0, 3, 2, 0]);
  });

  it('of five zones commits in the first city, and has a replica in another', () => {
    const lists = listsOf(balanced(topologyOf(FIVE, 6)));
    expect(lists.map((list) => list.toSorted((a, b) => a - b).slice(0, 2))).toEqual(
      new Array(6).fill([1, 2]),
    );
    expect(counts(topologyOf(FIVE), lists.flat())).toEqual([6, 6, 2, 2, 2]);
  });

  it.each([3, 5])(
    'with %i replicas keeps a majority without any one city once commits survive one',
    (copies) => {
      const start = decided(balanced(topologyOf([...FIVE, 'hz3']), copies), {
        change: 'survive',
        survives: 'city',
      });
      const { topology } = carriedOut(start);
      for (const list of listsOf(topology))
        expect(outlivesLossOf('city', list, sitesOf(topology))).toBe(true);
    },
  );

  it('replaces a removed server, and copies nothing else', () => {
    const before = balanced(topologyOf(NINE, 12));
    const servers = before.servers.filter(({ id }) => id !== 5);
    const { topology, copied } = carriedOut({ ...before, servers }, sitesOf(before));
    expect(copied).toBe(4);
    expect(counts(topology, listsOf(topology).flat())).toEqual([4, 6, 4, 4, 4, 4, 6, 4]);
  });
});

it('reaches any plan by safe moves of single replicas, and then plans nothing more', async () => {
  const zones = fc.array(fc.constantFrom(...FIVE, 'hz3'), { maxLength: 7 });
  const copies = fc.constantFrom(3, 5);
  const weight = fc.integer({ min: 0, max: 100 });
  await fc.assert(
    fc.property(
      zones,
      zones,
      copies,
      copies,
      weight,
      fc.boolean(),
      fc.integer({ min: 1, max: 12 }),
      (first, later, copiesBefore, copiesAfter, leaderWeight, byCity, units) => {
        const founders = [...THREE, 'hz1', 'sh1', ...first];
        let topology = balanced(topologyOf(founders, units), copiesBefore);
        const { zones: allZones, servers } = topologyOf([...founders, ...later]);
        topology = decided(
          { ...topology, zones: allZones, servers },
          { change: 'setZone', zone: 'sh1', leaderWeight },
        );
        if (byCity) topology = decided(topology, { change: 'survive', survives: 'city' });
        const planned = decided(topology, { change: 'balance', copies: copiesAfter });
        const done = carriedOut(planned).topology;
        expect(done.layout!.placements.map((one) => one.servers)).toEqual(listsOf(planned));
        for (const list of listsOf(done)) {
          expect(list).toHaveLength(copiesAfter);
          if (!byCity)
            expect(countOf('zone', list, sitesOf(done))).toBe(
              Math.min(copiesAfter, allZones.length),
            );
        }
        const again = decide(situationOf(done), { change: 'balance' });
        expect(isLayoutRefusal(again) || layoutSummary(done, again).moves).toEqual([]);
      },
    ),
    { numRuns: 60 },
  );
});

it('begins no move to an unhealthy server', () => {
  const topology = revised(topologyOf(FIVE, 1), { placements: [{ unit: 1, servers: [1, 2, 3] }] });
  const aims = new Map([[1, [1, 2, 4]]]);
  const firstStep = (full: number[]) => nextSteps(situationOf(topology, [], full), aims)[0];
  expect(firstStep([4])).toEqual({ unit: 1, servers: [1, 2, 3], goal: [1, 2, 4] });
  expect(firstStep([])).toEqual({ unit: 1, servers: [1, 2, 4], before: [1, 2, 3] });
});

it('lets a near server lead in place of a drained first one, wherever it is in the list', () => {
  const placed = revised(topologyOf(THREE, 1), { placements: [{ unit: 1, servers: [1, 3, 2] }] });
  const zones = placed.zones.map((zone) => ({ ...zone, drained: zone.name === 'hz1' }));
  expect([placed, { ...placed, zones }].map((one) => preferredLeader(one, 1))).toEqual([1, 2]);
});

it('does not let a move to a silent server hold up the other units of its leader', () => {
  const topology = revised(topologyOf(NINE, 2), {
    placements: [
      { unit: 1, servers: [1, 5, 3], before: [1, 2, 3] },
      { unit: 2, servers: [1, 2, 3], goal: [1, 2, 6] },
    ],
  });
  const aims = new Map(topology.layout!.placements.map((one) => [one.unit, targetOf(one)]));
  expect(nextSteps(situationOf(topology), aims)).toEqual([]);
  expect(nextSteps(situationOf(topology, [5]), aims)).toEqual([
    { unit: 2, servers: [1, 2, 6], before: [1, 2, 3] },
  ]);
});

it("replaces a server of a unit's first list that was removed before the unit had arrived", () => {
  const four = topologyOf([...THREE, 'sz1'], 1);
  const placements = [{ unit: 1, servers: [2, 4, 1], before: [1, 2, 3, 4] }];
  const topology = revised({ ...four, servers: four.servers.slice(0, 3) }, { placements });
  const situation = { ...situationOf(topology), siteOf: sitesOf(four) };
  expect(nextSteps(situation, new Map([[1, [2, 1, 3]]]))[0]?.servers).toEqual([2, 1, 3]);
});

it('keeps the voters of a list of four in three zones, whatever its target becomes', async () => {
  const nine = topologyOf(NINE, 1);
  const siteOf = sitesOf(nine);
  const isSafe = (list: readonly ServerId[]) => outlivesLossOf('zone', votersOfList(list), siteOf);
  const ids = nine.servers.map(({ id }) => id);
  const safeList = (length: number) =>
    fc.shuffledSubarray(ids, { minLength: length, maxLength: length }).filter(isSafe);
  const start = safeList(5)
    .map((five) => five.slice(0, 4))
    .filter(isSafe);
  await fc.assert(
    fc.property(start, fc.oneof(safeList(3), safeList(5)), (first, aim) => {
      let servers: readonly ServerId[] = first;
      for (let steps = 0; servers.join() !== aim.join(); steps += 1) {
        const topology = revised(nine, { placements: [{ unit: 1, servers }] });
        servers = nextSteps(situationOf(topology), new Map([[1, aim]]))[0]!.servers;
        expect(isSafe(servers) && steps < 6, `step ${steps}: ${servers.join()}`).toBe(true);
      }
    }),
    { numRuns: 2_000 },
  );
});

describe('a cluster with spare units', () => {
  const setsOf = (topology: Topology) =>
    listsOf(topology).map((list) => list.toSorted((a, b) => a - b).join());
  function grown(topology: Topology, more: readonly string[]): Topology {
    const { zones, servers } = topologyOf([...topology.servers.map(({ zone }) => zone), ...more]);
    return carriedOut(decided({ ...topology, zones, servers }, { change: 'balance' })).topology;
  }

  it('gives each three new servers the next spare unit, and moves none before it', () => {
    let topology = balanced({ ...topologyOf(THREE, 4), spareUnits: 3 });
    const sets = ['1,2,3', '4,5,6', '7,8,9', '10,11,12'];
    for (const used of [2, 3, 4]) {
      topology = grown(topology, THREE);
      expect(setsOf(topology).slice(0, used)).toEqual(sets.slice(0, used));
    }
  });

  it('divides the even units first', () => {
    const topology = grown(balanced({ ...topologyOf(THREE, 4), spareUnits: 2 }), THREE);
    expect(counts(topology, listsOf(topology).slice(0, 2).flat())).toEqual([1, 1, 1, 1, 1, 1]);
  });

  it('leaves its one busy unit in place however it grows, and comes to rest', async () => {
    const more = fc.array(fc.constantFrom(...FIVE, 'hz3'), { maxLength: 7 });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 7 }), more, (spareUnits, zones) => {
        const before = balanced({ ...topologyOf(THREE, spareUnits + 1), spareUnits });
        const after = grown(before, zones);
        expect(listsOf(after)[0]).toEqual(listsOf(before)[0]);
        expect(listsOf(grown(after, []))).toEqual(listsOf(after));
      }),
      { seed: 1 },
    );
  });
});
