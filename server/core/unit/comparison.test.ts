import { expect, it } from 'vitest';
import type { Membership } from '../../../consensus/types.ts';
import { COMPARE_AGAIN_MS } from '../limits.ts';
import { ReplicaComparison } from './comparison.ts';

/** Returns the comparisons of 4 servers, whose messages arrive at once. The first 3 are voters. */
function replicas() {
  const membership: Membership = {
    voters: [1, 2, 3],
    outgoing: [],
    learners: [4],
    learnersNext: [],
    follows: 0,
  };
  const group = { membership };
  const all = [1, 2, 3, 4].map(
    (self): ReplicaComparison =>
      new ReplicaComparison({
        unit: 1,
        self,
        membership: () => group.membership,
        isHeard: () => true,
        isCorrupt: () => false,
        send: (to, message) => all[to - 1]!.receive(self, message),
        outvoted: () => expect.unreachable('no replica differs'),
        confirmed: () => {},
      }),
  );
  return { group, leader: all[0]!, follower: all[1]!, newcomer: all[3]! };
}

it('compares at once with a new voter whose snapshot is newer than the last compared entry', () => {
  const { group, leader, newcomer } = replicas();
  leader.loaded(10, 1_010);
  leader.tick(0);
  leader.applied(11, 1_011);
  newcomer.loaded(11, 1_011);
  group.membership = { ...group.membership, voters: [2, 3, 4], outgoing: [1, 2, 3], learners: [] };
  leader.tick(1);
  expect(leader.agreesWith(4)).toBe(true);
});

it('asks a lagging voter about the same entry again, so that it can answer', () => {
  const { leader, follower } = replicas();
  leader.loaded(10, 1_010);
  follower.loaded(9, 1_009);
  leader.tick(0);
  expect(leader.agreesWith(2)).toBe(false);
  leader.applied(11, 1_011);
  follower.applied(10, 1_010);
  leader.tick(COMPARE_AGAIN_MS);
  expect(leader.agreesWith(2)).toBe(true);
});
