import { expect, it } from 'vitest';
import { type Append, EntryKind } from '../../../consensus/types.ts';
import {
  type ComparedReplica,
  contradictsCommit,
  contradictsTail,
  overwritesCommit,
  tipOf,
} from './log-tips.ts';

/**
 * Builds a replica from a log such as '1a 1b | 2c'. An entry is its term and its content, or '-' for
 * a leader's empty first entry. '|' follows the last entry that is known to be committed.
 */
function replica(text: string, role = 'follower'): ComparedReplica {
  const words = text.split(' ');
  const entries = words
    .filter((word) => word !== '|')
    .map(([term, content]) => ({
      term: Number(term),
      kind: content === '-' ? EntryKind.empty : EntryKind.command,
      payload: Buffer.from(content!),
    }));
  const term = entries.at(-1)?.term ?? 0;
  return {
    group: { unit: 0, loggedCommit: words.indexOf('|'), raft: { role, term } },
    log: {
      end: { term },
      firstIndex: () => 1,
      lastIndex: () => entries.length,
      term: (index: number) => entries[index - 1]?.term ?? 0,
      entries: (index: number) => [entries[index - 1]],
    },
  } as unknown as ComparedReplica;
}

it.each([
  ['a lagging follower', '1a |', '1a 1b 1c |', 'leader', false, false],
  ['a follower that is ahead of another', '1a 1b 1c |', '1a |', 'follower', false, false],
  ['a newer leader than ours', '1a 2- 2b |', '1a |', 'leader', false, false],
  ["a deposed leader's tail", '1a | 1b', '1a 2- 2c |', 'leader', false, true],
  ['a tail that has been committed since', '1a | 1b', '1a 1b 2- |', 'leader', false, false],
  ['commits that our uncommitted tail contradicts', '1a 2- |', '1a | 1b', 'follower', false, false],
  ['commits of another term', '1a 1b |', '1a 2- 2c |', 'follower', true, true],
  ['commits that a later leader has left out', '1a 1b 1c |', '1a | 2-', 'follower', true, true],
  ['other commits of the same term', '1a 2b |', '1a 2c |', 'follower', true, true],
  ['other commits before an equal empty entry', '1a 1b 2- |', '1a 1c 2- |', 'follower', true, true],
  ['commits that the leader of their term lacks', '1a 2- 2b |', '1a 2- |', 'leader', true, true],
  ['an uncommitted entry that only looks like ours', '1a | 2b', '1a | 2c', 'follower', true, false],
])('a peer with %s', (_, theirs, ours, role, isDiverged, isTailLost) => {
  const [own, tip] = [replica(ours, role), tipOf(replica(theirs))];
  expect([contradictsCommit(own, tip), contradictsTail(own, tip)]).toEqual([
    isDiverged,
    isTailLost,
  ]);
});

it.each([
  ['repeats committed entries', '1a 1b 1c |', 2, [1, 1], [1, 1, 2], false],
  ['replaces an uncommitted tail', '1a 1b | 1c', 2, [2, 1], [2], false],
  ['comes from a deposed leader', '1a 2- 2b |', 1, [1, 1], [1], false],
  ['probes beyond the commit', '1a 1b |', 2, [3, 2], [], false],
  ['replaces a committed entry', '1a 1b 1c |', 2, [2, 1], [2], true],
  ['follows another entry at the commit', '1a 1b |', 2, [2, 2], [], true],
  ['follows another entry before the commit', '1a 3b 3c |', 4, [2, 2], [], true],
])('an append that %s', (_, ours, term, [prevIndex, prevTerm], terms, overwrites) => {
  const { group, log } = replica(ours);
  const entries = terms.map((one) => ({ term: one }));
  const append = { term, prevIndex, prevTerm, entries } as unknown as Append;
  expect(overwritesCommit(group, log, append)).toBe(overwrites);
});
