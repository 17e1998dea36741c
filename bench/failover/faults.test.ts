import { expect, it } from 'vitest';
import { aimFault } from './faults.ts';
import { type FaultKind, planRound } from './plan.ts';

const SERVERS = [
  { id: 2, zone: 'hz2', leads: [1, 2, 4] },
  { id: 3, zone: 'sh1', leads: [3] },
  { id: 1, zone: 'hz1', leads: [] },
];

function aimed(kind: FaultKind, rank: number | null): ReturnType<typeof aimFault> {
  return aimFault({ ...planRound(1, 1, [kind]), rank, otherRank: 1 }, SERVERS);
}

it('aims every rank at a server that leads, and null at the one that leads least', () => {
  const victims = [0, 1, 2, null].flatMap((rank) => aimed('kill', rank).lostZones);
  expect(victims).toEqual(['hz2', 'sh1', 'hz2', 'hz1']);
});

it('counts all units as hit if two servers are killed', () => {
  const { lostZones, affected } = aimed('kill two', 1);
  expect([lostZones, affected]).toEqual([['sh1', 'hz1'], new Set([1, 2, 3, 4])]);
});

it.each([
  ['isolate', ['2-3', '2-1']],
  ['cut out', ['2>3', '2>1']],
  ['cut in', ['3>2', '1>2']],
  ['cut pair', ['2-1']],
  ['cut pair one way', ['2>1']],
] as const)('%s cuts %j', (kind, links) => {
  const cuts = links.map(([from, way, to]) => ({
    kind: 'cut',
    from: { server: Number(from) },
    to: { server: Number(to) },
    oneWay: way === '>',
  }));
  expect(aimed(kind, 0).steps.map(({ faults }) => faults)).toEqual([cuts]);
});
