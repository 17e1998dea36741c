import { describe, expect, it } from 'vitest';
import { placementOf, type Topology } from '../topology.ts';
import { decide } from './decide.ts';
import { isLayoutRefusal } from './decision.ts';
import { removalRefusal } from './removal.ts';
import { type LayoutChange, layoutRequestProblem } from './request.ts';
import { revised } from './revision.ts';
import { decided, situationOf, topologyOf } from './situation.fixture.ts';

const ON_ALL = topologyOf(['hz1', 'hz2', 'sh1', 'sh2', 'bj1', 'hz2'], 2);
/** Servers 1 and 3 are the keepers, and unit 2 is limited to zones. */
const PLACED = revised(ON_ALL, {
  keepers: [1, 3],
  placements: [
    { unit: 1, servers: [1, 2, 3] },
    { unit: 2, servers: [1, 3, 4], zones: ['hz1', 'sh1', 'sh2'] },
  ],
});
const move = (unit: number, from: number, to: number) =>
  ({ change: 'moveUnit', unit, from, to }) as const;
const place = (unit: number, ...zones: string[]) => ({ change: 'placeUnit', unit, zones }) as const;
const keepers = (...ids: number[]) => ({ change: 'setKeepers', keepers: ids }) as const;
const MOVING = decided(PLACED, move(1, 2, 6));
const BY_CITY = revised(PLACED, {
  survives: 'city',
  placements: [{ unit: 1, servers: [1, 3, 5] }],
});

function answerTo(
  topology: Topology,
  change: LayoutChange,
  silent: number[] = [],
  full: number[] = [],
): string {
  const decision = decide(situationOf(topology, silent, full), change);
  return isLayoutRefusal(decision) ? decision.code : 'done';
}

describe('a change of the layout', () => {
  it.each<[string, Topology, LayoutChange, number[]?, number[]?]>([
    ['zone_exists', PLACED, { change: 'addZone', zone: 'hz1', city: 'hz', leaderWeight: 0 }],
    ['zone_unknown', PLACED, { change: 'setZone', zone: 'x', leaderWeight: 1 }],
    ['zone_unknown', PLACED, { change: 'removeZone', zone: 'x' }],
    ['zone_unknown', PLACED, place(1, 'hz1', 'sh1', 'x')],
    ['zone_in_use', PLACED, { change: 'removeZone', zone: 'bj1' }],
    ['zone_in_use', PLACED, { change: 'setZone', zone: 'bj1', city: 'hz' }],
    ['unit_unknown', PLACED, move(0, 2, 6)],
    ['unit_unknown', PLACED, place(3, 'hz1', 'hz2', 'sh1')],
    ['member_unknown', PLACED, move(1, 2, 7)],
    ['member_unknown', PLACED, keepers(1, 7)],
    ['copy_exists', PLACED, move(1, 2, 3)],
    ['copy_exists', ON_ALL, move(1, 2, 6)],
    ['copy_missing', PLACED, move(1, 4, 6)],
    ['server_silent', PLACED, move(1, 2, 6), [6]],
    ['server_silent', ON_ALL, { change: 'balance' }, [2]],
    ['done', PLACED, move(1, 2, 6), [], [6]],
    ['move_under_way', MOVING, move(1, 3, 4)],
    ['move_under_way', MOVING, move(1, 6, 2)],
    ['move_under_way', MOVING, place(1, 'hz1', 'sh1', 'sh2')],
    ['zone_not_allowed', PLACED, move(2, 4, 5)],
    ['zone_not_allowed', PLACED, keepers(1, 5)],
    ['zone_loss_at_risk', PLACED, move(1, 3, 6)],
    ['zone_loss_at_risk', BY_CITY, move(1, 5, 4)],
    ['zone_loss_at_risk', PLACED, keepers(2, 6)],
    ['quorum_at_risk', PLACED, keepers(2, 4)],
    ['too_few_zones', PLACED, place(1, 'hz1', 'sh1')],
    ['too_few_zones', PLACED, { change: 'balance', copies: 5 }],
    ['too_few_zones', topologyOf(['hz1', 'hz1', 'hz2', 'hz2']), { change: 'balance' }],
    ['too_few_cities', topologyOf(['hz1', 'hz2', 'hz3']), { change: 'survive', survives: 'city' }],
    ['keeper_shut_out', PLACED, place(1, 'hz2', 'sh1', 'sh2')],
    ['city_silent', BY_CITY, { change: 'survive', survives: 'zone' }, [5]],
    ['city_silent', PLACED, { change: 'survive', survives: 'city' }, [3, 4]],
    ['quorum_at_risk', PLACED, { change: 'survive', survives: 'city' }, [3]],
    [
      'quorum_at_risk',
      revised(PLACED, { survives: 'city' }),
      { change: 'survive', survives: 'zone' },
      [3],
    ],
    ['done', BY_CITY, { change: 'survive', survives: 'zone' }, [4]],
    ['done', MOVING, move(1, 6, 2), [6]],
    ['done', PLACED, keepers(1, 4)],
  ])('is answered %s (%#)', (answer, topology, change, silent, full) => {
    expect(answerTo(topology, change, silent, full)).toBe(answer);
  });

  it.each<LayoutChange>([
    { change: 'addZone', zone: 'Sh2', city: 'sh', leaderWeight: 0 },
    { change: 'addZone', zone: 'sh2', city: '', leaderWeight: 0 },
    { change: 'addZone', zone: 'sh2', city: 'a\u001b[2J', leaderWeight: 0 },
    { change: 'addZone', zone: 'sh2', city: 'sh', leaderWeight: 101 },
    { change: 'setZone', zone: 'sh2', leaderWeight: -1 },
    { change: 'setZone', zone: 'sh2' },
    { change: 'balance', copies: 4 },
    move(1, 0, 2),
    place(1, 'hz1', 'hz1', 'sh1'),
    keepers(1, 1),
    keepers(1, 2, 3),
  ])('is no request at all: %j', (change) => {
    expect(layoutRequestProblem({ id: 'a', change, isTrial: false })).not.toBeNull();
  });

  it('chooses a full replica in the far city although that is unhealthy just now', () => {
    const situation = situationOf(topologyOf(['hz1', 'hz2', 'sh1'], 2), [], [3]);
    expect(decide(situation, { change: 'balance' })).toMatchObject({ keepers: [3] });
  });

  it('chooses the first full replica within the zone limit of the first placed unit', () => {
    const twoCities = topologyOf(['hz1', 'hz2', 'sh1', 'sh2'], 2);
    const { layout } = decided(twoCities, place(1, 'hz1', 'hz2', 'sh2'));
    expect(layout!.keepers).toEqual([4]);
    expect(new Set(layout!.placements[0]!.servers)).toEqual(new Set([1, 2, 4]));
  });

  it("takes a removed zone out of the units' limits, because another zone may get its name", () => {
    const added = decided(PLACED, { change: 'addZone', zone: 'gz1', city: 'gz', leaderWeight: 0 });
    const limited = decided(added, place(2, 'gz1', 'hz1', 'sh1', 'sh2'));
    expect(placementOf(decided(limited, { change: 'removeZone', zone: 'gz1' }), 2)).toEqual(
      placementOf(PLACED, 2),
    );
  });
});

it.each<[string | undefined, Topology, number[], number[]]>([
  [undefined, PLACED, [2], [2]],
  [undefined, PLACED, [5, 6], []],
  ['quorum_at_risk', PLACED, [2], [3]],
  ['quorum_at_risk', PLACED, [2, 3], []],
  ['quorum_at_risk', MOVING, [2], [1]],
  [undefined, revised(PLACED, { keepers: [5, 6] }), [5, 6], []],
  ['too_few_zones', PLACED, [4], []],
  [
    'too_few_cities',
    revised(topologyOf(['hz1', 'hz2', 'hz3', 'sh1']), { survives: 'city' }),
    [4],
    [],
  ],
])('the removal of servers is refused as %s (%#)', (code, topology, ids, silent) => {
  expect(removalRefusal(situationOf(topology, silent), ids)?.code).toBe(code);
});
