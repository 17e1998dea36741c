import { expect, it } from 'vitest';
import { RemovedServers } from './removed-servers.ts';

const group = (leader: number, outgoing: number[] = []) => ({
  leader,
  raft: { membership: { voters: [1, 2, 4], outgoing, learners: [] } },
});

it.each([
  ['still votes', group(1, [1, 2, 3])],
  ['still leads', group(3)],
  ['may be needed for a leader', group(0)],
])(
  'accepts a removed server that %s, and never again once all groups have dropped it',
  (_, slow) => {
    const former = new RemovedServers();
    const isFormerAfter = (other: typeof slow) => {
      former.update([3], [group(1), other], []);
      return former.has(3);
    };
    const looks = [slow, slow, group(2), group(2), group(0)];
    expect(looks.map(isFormerAfter)).toEqual([false, false, false, true, true]);
    expect(former.has(5)).toBe(false);
  },
);

it.each([
  { unit: 7, servers: [3, 5, 6] },
  { unit: 7, servers: [8, 5, 6], before: [3, 5, 6] },
])('accepts a removed server that a unit on other servers still has: %j', (placement) => {
  const former = new RemovedServers();
  for (let looks = 0; looks < 3; looks += 1) former.update([3], [group(1)], [placement]);
  expect(former.has(3)).toBe(false);
});
