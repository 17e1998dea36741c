import { describe, expect, it } from 'vitest';
import type { Message } from '../../consensus/types.ts';
import type { RaftGroup } from '../../server/core/replication/group.ts';
import { PromiseWatch } from './promise-watch.ts';

function voteReply(term: number, to: number, granted = true): Message {
  return { type: 'voteReply', from: 1, to, term, granted };
}

function ack(term: number, index: number): Message {
  const hint = { rejected: false, hintIndex: 0, hintTerm: 0 };
  return { type: 'appendReply', from: 1, to: 2, term, index, ...hint };
}

function startedWith(status: object): RaftGroup {
  const whole = { term: 3, vote: 2, lastIndex: 9, recovery: null, ...status };
  return { unit: 4, raft: { status: () => whole } } as unknown as RaftGroup;
}

/** Server 1 has voted for 2 in term 3, and acknowledged up to entry 9 there. */
function promised(): PromiseWatch {
  const promises = new PromiseWatch();
  promises.sent(1, 4, voteReply(3, 2));
  promises.sent(1, 4, ack(3, 9));
  promises.sent(1, 4, ack(3, 8));
  return promises;
}

describe('promises kept', () => {
  it.each([
    ['all of it is there', {}],
    ['it is in a later term, whose leader may have taken entries back', { term: 4, lastIndex: 2 }],
    ['it knows that rot took entries', { lastIndex: 2, recovery: { held: null, goal: 0 } }],
  ])('accepts a start where %s', (_, status) => {
    const promises = promised();
    promises.started(1, startedWith(status));
    promises.started(2, startedWith({ term: 0 }));
    expect(promises.wrong).toEqual([]);
  });

  it.each([
    ['in an older term', { term: 2 }, 'it starts in term 2'],
    ['without its vote', { vote: 0 }, 'has forgotten its vote for 2 in term 3'],
    ['with another vote', { vote: 3 }, 'has forgotten its vote for 2 in term 3'],
    ['without what it acknowledged', { lastIndex: 8 }, 'it starts with entries up to 8, not 9'],
  ])('finds a start %s', (_, status, text) => {
    const promises = promised();
    promises.started(1, startedWith(status));
    expect(promises.wrong.join()).toContain(text);
  });

  it('finds a second vote in a term, including a candidacy, and accepts a late message of an older term', () => {
    const promises = promised();
    promises.sent(1, 4, voteReply(3, 3, false));
    promises.sent(1, 4, voteReply(3, 2));
    expect(promises.wrong).toEqual([]);
    promises.sent(1, 4, voteReply(3, 3));
    const own = { from: 1, to: 2, lastIndex: 0, lastTerm: 0, forced: false };
    promises.sent(1, 4, { type: 'vote', term: 3, ...own });
    promises.sent(1, 4, voteReply(2, 3));
    promises.sent(1, 4, ack(2, 12));
    promises.started(1, startedWith({ vote: 1 }));
    expect(promises.wrong).toEqual([
      'unit 4, server 1: it voted for 2 and 3 in term 3',
      'unit 4, server 1: it voted for 3 and 1 in term 3',
    ]);
  });
});
