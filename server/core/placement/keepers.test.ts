import { describe, expect, it } from 'vitest';
import { holdersOf, type Topology } from '../topology.ts';
import { decide } from './decide.ts';
import { isLayoutRefusal } from './decision.ts';
import { chooseKeepers } from './keepers.ts';
import { removalRefusal } from './removal.ts';
import type { LayoutChange } from './request.ts';
import { revised } from './revision.ts';
import { arrived, balanced, situationOf, topologyOf } from './situation.fixture.ts';

const thrice = (...zones: string[]): string[] => [...zones, ...zones, ...zones];
const TWO_CITIES = thrice('hz1', 'hz2', 'sh1');
const BALANCE = { change: 'balance' } as const;
const keepers = (...ids: number[]) => ({ change: 'setKeepers', keepers: ids }) as const;

function changed(start: Topology, ...changes: readonly LayoutChange[]): Topology {
  return changes.reduce((topology, change) => {
    const decision = decide(situationOf(topology), change);
    if (isLayoutRefusal(decision)) throw new Error(decision.message);
    return arrived(revised(topology, decision));
  }, start);
}

/** Gives the share of all units that each server holds. */
function sharesOf(topology: Topology): number[] {
  const held = topology.layout!.placements.flatMap(({ unit }) => holdersOf(topology, unit));
  return topology.servers.map(({ id }) => held.filter((one) => one === id).length / topology.units);
}

describe('nine servers', () => {
  it.each([3, 8, 9, 16, 32, 64])('in three cities hold at most 40 %% of %i units each', (units) => {
    const topology = changed(topologyOf(thrice('hz1', 'sh1', 'bj1'), units), BALANCE);
    expect(topology.layout!.keepers).toEqual([]);
    expect(Math.max(...sharesOf(topology))).toBeLessThanOrEqual(0.4);
  });

  it('in two cities do so except for the far one that can be promoted, until that is given up', () => {
    const topology = changed(topologyOf(TWO_CITIES, 16), BALANCE);
    expect(topology.layout).toMatchObject({ keepers: [3] });
    expect(sharesOf(topology).filter((share) => share > 0.4)).toEqual([1]);
    expect(Math.max(...sharesOf(changed(topology, keepers(), BALANCE)))).toBeLessThanOrEqual(0.4);
  });
});

describe('full replicas', () => {
  it('stay as they are until an operator names others', () => {
    // Release 0.2.0 gave every placed cluster two keepers.
    const placed = balanced(topologyOf(thrice('hz1', 'sh1', 'bj1')));
    const old = { ...placed, layout: { ...placed.layout!, keepers: [1, 2] } };
    expect(changed(old, BALANCE).layout!.keepers).toEqual([1, 2]);
    expect(changed(old, keepers(2), BALANCE).layout!.keepers).toEqual([2]);
    expect(changed(old, keepers(), keepers(4, 5)).layout!.keepers).toEqual([4, 5]);
  });

  it('can both be removed once all servers have the log of epochs', () => {
    const topology = changed(topologyOf(TWO_CITIES, 1), keepers(7, 9), BALANCE);
    const placed = revised(topology, { placements: [{ unit: 1, servers: [1, 2, 3] }] });
    expect(removalRefusal(situationOf(placed), [7, 9])).toBeNull();
  });

  it('are replaced in the far city if there is only one', () => {
    const topology = changed(topologyOf(TWO_CITIES), BALANCE);
    const left = { ...topology, servers: topology.servers.filter(({ id }) => id !== 3) };
    expect(chooseKeepers(left, situationOf(left), 1)).toEqual([6]);
  });
});
