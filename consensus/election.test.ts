import { describe, expect, it } from 'vitest';
import { encodeMembership, votersOnly } from './membership.ts';
import { Raft } from './raft.ts';
import { Cluster } from './testing/cluster.ts';
import { testConfig } from './testing/config.ts';
import { ArrayLog, entriesOf } from './testing/node.ts';
import {
  append,
  heartbeat,
  inRole,
  only,
  preVote,
  preVoteReply,
  solo,
  timeoutNow,
  vote,
  voteReply,
} from './testing/solo.ts';
import { EntryKind } from './types.ts';

describe('elections', () => {
  it('C14 in a healthy group one campaign makes a leader', () => {
    const c = new Cluster();
    c.elect(1);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    for (const id of [2, 3])
      expect(c.status(id)).toMatchObject({ role: 'follower', leader: 1, term: 1 });
  });

  it.each([
    [3, 1, 'leader'],
    [3, 2, 'preCandidate'],
    [4, 2, 'preCandidate'],
    [5, 2, 'leader'],
  ])('C15 of %d servers %d down: %s', (size, down, role) => {
    const c = new Cluster({ size });
    for (let id = size; id > size - down; id--) c.crash(id);
    c.elect(1);
    expect(c.status(1).role).toBe(role);
    if (role === 'leader') return;
    c.tick(500, [1]);
    expect(c.status(1)).toMatchObject({ role, term: 0 });
  });

  it('C16 a single voter leads at once and commits after its own durable write', () => {
    const node = solo({ voters: [1] });
    node.raft.campaign();
    node.pump();
    expect(node.status().role).toBe('preCandidate');
    node.settle();
    expect(node.status()).toMatchObject({ role: 'leader', term: 1, commit: 1, applied: 1 });
  });

  it.each([
    [
      [1, 2, 3],
      [2, 3],
    ],
    [
      [1, 2, 3, 4, 5],
      [2, 3, 4],
    ],
  ])(
    'C17 C36 with voters %j, refusals of %j end the campaign in the same term',
    (voters, refusing) => {
      for (const pre of [true, false]) {
        const node = solo({ voters });
        node.raft.campaign();
        node.settle();
        if (!pre) for (const from of refusing) node.raft.step(preVoteReply(from, 1, true));
        node.settle();
        const { role, term } = node.status();
        expect(role).toBe(pre ? 'preCandidate' : 'candidate');
        for (const from of refusing) {
          // The campaign is still open before the last refusal.
          expect(node.status().role).toBe(role);
          node.raft.step(pre ? preVoteReply(from, term, false) : voteReply(from, term, false));
        }
        expect(node.status()).toMatchObject({ role: 'follower', term, leader: 0 });
      }
    },
  );

  it('C18 one vote a term, and again for the same candidate', () => {
    const node = solo();
    node.raft.step(vote(2, 1, 0, 0));
    node.raft.step(vote(3, 1, 5, 5));
    node.raft.step(vote(2, 1, 0, 0));
    expect(only(node.flush(), 'voteReply')).toMatchObject([
      { to: 2, term: 1, granted: true },
      { to: 3, term: 1, granted: false },
      { to: 2, term: 1, granted: true },
    ]);
    expect(node.disk.hard).toMatchObject({ term: 1, vote: 2 });
  });

  it.each([
    // The log has the terms [1, 2, 2]. Each row begins with the candidate's last term and index.
    [2, 3, true],
    [2, 4, true],
    [2, 2, false],
    [1, 9, false],
    [3, 1, true],
  ])('C19 grants to (term %d, index %d): %s', (lastTerm, lastIndex, granted) => {
    const node = solo({ log: [1, 2, 2] });
    node.raft.step(vote(2, 3, lastTerm, lastIndex));
    expect(only(node.flush(), 'voteReply')).toMatchObject([{ granted, term: 3 }]);
    const asked = solo({ log: [1, 2, 2] });
    asked.raft.step(preVote(2, 3, lastTerm, lastIndex));
    expect(only(asked.flush(), 'preVoteReply')).toMatchObject([{ granted, term: granted ? 3 : 2 }]);
  });

  it.each(['candidate', 'leader'] as const)(
    'C20 a %s, having voted for itself, refuses others',
    (role) => {
      const node = inRole(role);
      node.take();
      node.raft.step(vote(2, 2, 9, 9));
      expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 2, granted: false, term: 2 }]);
      expect(node.status().role).toBe(role);
    },
  );

  it('C21 vote and term are durable before the vote reply leaves', () => {
    const node = solo();
    node.raft.step(vote(2, 4, 0, 0));
    const output = node.raft.takeOutput();
    expect(output.sendNow).toEqual([]);
    expect(output.mustSync).toBe(true);
    expect(output.hardState).toEqual({ term: 4, vote: 2, commit: 0 });
    expect(output.sendAfterDurable).toMatchObject([{ type: 'voteReply', granted: true }]);
  });

  // Servers 1 and 3 campaign in one term. Server 2 votes for 1, crashes, returns, and is asked by
  // 3.
  function voteCrashVote(skipDurability: boolean): Cluster {
    const c = new Cluster();
    c.node(2).skipDurability = skipDurability;
    c.hold = (message) => message.to === 3 || message.from === 3;
    c.elect(1);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    c.crash(2);
    c.cut(1, 2);
    c.cut(1, 3);
    c.held = [];
    c.hold = () => false;
    c.restart(2);
    c.elect(3);
    return c;
  }

  it('C21 a voter that crashed after its reply does not vote again in that term', () => {
    const c = voteCrashVote(false);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(c.status(3).term === 1 && c.status(3).role === 'leader').toBe(false);
    c.heal();
    c.tick(300);
    expect(c.leader()).not.toBe(0);
  });

  it('C21 if the sync of vote and term before the reply is skipped, two leaders in one term appear', () => {
    expect(() => voteCrashVote(true)).toThrow('two leaders in term 1');
  });

  it('C21 vote requests wait for the disk too, or a lost tail could win with votes given to it', () => {
    // Server 1 asks for votes on the strength of an entry that it has not synced.
    const node = solo({ log: [1], term: 1 });
    node.raft.step(
      append(2, 1, [1, 1], [{ term: 1, index: 2, kind: 1, payload: new Uint8Array() }]),
    );
    node.raft.step(timeoutNow(2, 1));
    node.pump();
    expect(only(node.take(), 'vote')).toEqual([]);
    node.sync();
    expect(only(node.take(), 'vote')).toMatchObject([
      { to: 2, lastIndex: 2, term: 2 },
      { to: 3, lastIndex: 2, term: 2 },
    ]);
    expect(node.disk.hard.term).toBe(2);
    expect(node.disk.log.lastIndex()).toBe(2);
  });

  it('C22 the own vote counts once durable', () => {
    const node = solo();
    node.raft.step(timeoutNow(2, 0));
    node.pump();
    node.raft.step(voteReply(2, 1, true));
    expect(node.status().role).toBe('candidate');
    node.sync();
    expect(node.status().role).toBe('leader');
  });

  it('C22 a late own vote is nothing after the election is lost or the term has moved', () => {
    const lost = solo();
    lost.raft.step(timeoutNow(2, 0));
    lost.pump();
    lost.raft.step(heartbeat(3, 1));
    lost.settle();
    expect(lost.status()).toMatchObject({ role: 'follower', leader: 3, term: 1 });
    const moved = solo();
    moved.raft.step(timeoutNow(2, 0));
    moved.pump();
    moved.raft.step(heartbeat(3, 2));
    moved.raft.step(timeoutNow(3, 2));
    moved.pump();
    // The vote of term 1.
    moved.sync(1);
    moved.raft.step(voteReply(2, 3, true));
    expect(moved.status()).toMatchObject({ role: 'candidate', term: 3 });
  });

  it('C22 the pre-vote for itself of a campaign that has moved on is not a vote', () => {
    const node = solo({ voters: [1, 2, 3] });
    node.raft.campaign();
    // The replica's own pre-vote hangs at the disk.
    node.pump();
    node.raft.step(preVoteReply(2, 1, true));
    node.raft.step(preVoteReply(3, 1, true));
    expect(node.status()).toMatchObject({ role: 'candidate', term: 1 });
    node.sync(1);
    node.raft.step(voteReply(2, 1, true));
    expect(node.status().role).toBe('candidate');
    node.settle();
    expect(node.status().role).toBe('leader');
  });

  it.each([
    ['append', append(2, 2, [0, 0])],
    ['heartbeat', heartbeat(2, 2)],
  ])('C23 a candidate that gets an %s of its term follows the sender', (_, message) => {
    for (const role of ['candidate', 'preCandidate'] as const) {
      const node = inRole(role);
      node.raft.step(message);
      expect(node.status()).toMatchObject({ role: 'follower', term: 2, leader: 2 });
    }
  });

  it('C24 of two duelling candidates one wins, the other follows, and the logs meet', () => {
    const c = new Cluster();
    c.cut(1, 3);
    c.elect(1);
    c.elect(3);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(c.status(3)).toMatchObject({ role: 'follower', term: 1, leader: 0 });
    c.heal();
    c.tick(100);
    expect(c.leader()).toBe(1);
    expect(c.status(3)).toMatchObject({ role: 'follower', leader: 1, term: 1 });
    expect(c.log(3)).toEqual(c.log(1));
  });

  it('C25 a forced candidate with a stale log brings the leader down but does not win', () => {
    const c = new Cluster();
    c.isolate(3);
    c.elect(1);
    c.propose(1, 'a');
    c.settle();
    c.heal();
    c.node(3).raft.step({ type: 'timeoutNow', from: 1, to: 3, term: 1 });
    c.settle();
    expect(c.status(3)).toMatchObject({ role: 'follower', term: 2 });
    expect(c.leader()).toBe(0);
    c.tick(200);
    expect([1, 2]).toContain(c.leader());
    expect(c.applied(3).slice(0, 2)).toEqual(['1:', '1:a']);
  });

  it('C26 leadership goes round by transfers, and everybody follows', () => {
    const c = new Cluster();
    c.elect(1);
    for (const [from, to] of [
      [1, 2],
      [2, 3],
      [3, 1],
    ] as const) {
      c.node(from).raft.transferLeadership(to);
      c.settle();
      expect(c.leader()).toBe(to);
      for (const node of c.nodes) expect(node.status().leader).toBe(to);
    }
  });

  it('C27 a leader with older uncommitted entries overwrites newer ones of a minority', () => {
    // Server 1 won term 1, and server 2 the next one with an empty log, as in a test of etcd.
    const logs: Record<number, number[]> = { 1: [1], 2: [1], 3: [2], 4: [], 5: [] };
    const c = new Cluster({
      size: 5,
      nodes: (id) => ({
        entries: entriesOf(logs[id] as number[]),
        hard: { term: 2, vote: 3, commit: 0 },
      }),
    });
    // Server 3 refuses, because its log is newer.
    c.elect(1);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 3 });
    c.tick(20);
    for (const node of c.nodes) expect(c.log(node.id)).toEqual(['1:1', '3:']);
  });

  it('C30 a replica of a smaller term but with an equal log can win', () => {
    const c = new Cluster();
    c.elect(1);
    c.isolate(3);
    c.node(1).raft.transferLeadership(2);
    c.settle();
    c.tick(200, [3]);
    expect(c.status(3).term).toBe(1);
    c.crash(1);
    c.heal();
    c.tick(300);
    expect(c.leader()).not.toBe(0);
  });

  it('an election costs the same whatever the length of the log', () => {
    const looks = [10, 1_000].map((length) => {
      const store = new ArrayLog(entriesOf(Array.from({ length }, () => 1)));
      let count = 0;
      const term = store.term.bind(store);
      const entries = store.entries.bind(store);
      store.term = (index) => {
        count++;
        return term(index);
      };
      store.entries = (lo, hi, maxBytes) => {
        count += hi - lo;
        return entries(lo, hi, maxBytes);
      };
      const hard = { term: 1, vote: 0, commit: length };
      const raft = new Raft(testConfig(1, [1, 2, 3]), store, hard, length);
      raft.campaign();
      raft.step(preVoteReply(1, 2, true));
      raft.step(preVoteReply(2, 2, true));
      raft.step(voteReply(1, 2, true));
      raft.step(voteReply(2, 2, true));
      expect(raft.status().role).toBe('leader');
      raft.takeOutput();
      return count;
    });
    expect(looks[1]).toBe(looks[0]);
  });

  it('a voter of the outgoing half alone counts its own vote there', () => {
    const joint = { ...votersOnly([2, 3, 4]), outgoing: [1, 2, 3] };
    const node = solo();
    const payload = encodeMembership(joint);
    const entry = { term: 1, index: 1, kind: EntryKind.membership, payload };
    node.raft.step(append(2, 1, [0, 0], [entry]));
    node.settle();
    node.raft.step(timeoutNow(2, 1));
    node.settle();
    // With its own vote, servers 1 and 2 are a majority of the outgoing half, and 2 and 4 one of
    // the other.
    node.raft.step(voteReply(2, 2, true));
    expect(node.status().role).toBe('candidate');
    node.raft.step(voteReply(4, 2, true));
    expect(node.status().role).toBe('leader');
  });
});

describe('a split vote', () => {
  it.each([
    ['asks again soon if its rival has a shorter log', 1, true],
    ['asks again soon if its rival has an equal log and a higher id', 2, true],
    ['waits if its rival has a longer log', 3, false],
  ])('C146 a candidate %s', (_, rivalIndex, asksSoon) => {
    const node = solo({ log: [1, 1] });
    node.raft.step(timeoutNow(2, 1));
    node.flush();
    node.raft.step(vote(3, 2, 1, rivalIndex));
    expect(node.status()).toMatchObject({ role: 'candidate', term: 2 });
    const { candidacyTicksMin } = testConfig(1, [1, 2, 3]);
    for (let tick = 0; tick < candidacyTicksMin / 2; tick += 1) node.raft.tick();
    expect(node.status().role).toBe(asksSoon ? 'preCandidate' : 'candidate');
  });
});
