import { expect, it, vi } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { CAUGHT_UP_ENTRIES } from '../limits.ts';
import { sitesOf } from '../topology.ts';
import type { RaftGroup } from './group.ts';
import { hasCaughtUp, MembershipReconciler } from './membership-reconciler.ts';

it('a learner has caught up once it lacks few entries, is sent them as they come, and answers', () => {
  const lastIndex = 1_000;
  const peer = {
    id: 4,
    match: lastIndex - CAUGHT_UP_ENTRIES,
    next: lastIndex + 1,
    state: 'replicate',
    recentlyActive: true,
    voter: false,
  } as const;
  const caughtUp = (other: object) => hasCaughtUp({ lastIndex, peers: [{ ...peer, ...other }] }, 4);
  expect(caughtUp({})).toBe(true);
  expect(caughtUp({ match: peer.match - 1 })).toBe(false);
  expect(caughtUp({ state: 'probe' })).toBe(false);
  expect(caughtUp({ recentlyActive: false })).toBe(false);
});

it.each([
  ['takes over from a leader that leaves the next step undone', [], 1, 1],
  ['not from one that can do no more than this server could', [2], 1, 0],
  ['unless that one has not written down that it knows of the removal', [2], 0, 1],
])('%s', (_, silent, follows, times) => {
  const zones = ['a', 'b', 'c'].map((name) => ({ name, city: name, leaderWeight: 1 }));
  const servers = [2, 3, 4].map((id, i) => ({ id, zone: ['a', 'b', 'b'][i]! }));
  const topology = { zones, servers, ledgers: [], units: 1 };
  const takeOver = vi.fn();
  // Server 1 was removed, and the others can't agree without server 2.
  const membership = { ...votersOnly([1, 2, 3, 4]), follows };
  const raft = { membership, leader: 1, takeOver };
  const group = { unit: 1, serving: false, raft } as unknown as RaftGroup;
  const members = new MembershipReconciler({
    self: 3,
    shrinkAfterMs: 60_000,
    silentMs: () => 0,
    isHeard: (id) => !silent.includes(id),
    siteOf: sitesOf(topology),
  });
  for (const ms of [0, 30_000])
    members.step(ms, { topology, decisionIndex: () => 1, ruleOf: () => null }, [group]);
  expect(takeOver).toHaveBeenCalledTimes(times);
});
