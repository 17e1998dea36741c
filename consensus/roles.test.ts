import { describe, expect, it } from 'vitest';
import { createCore } from './core.ts';
import { NO_MEMBERS, votersOnly } from './membership.ts';
import { Raft } from './raft.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts';
import { Cluster } from './testing/cluster.ts';
import { seeded, testConfig } from './testing/config.ts';
import { ArrayLog, encode, entriesOf, entryText, type SimNode } from './testing/node.ts';
import {
  ack,
  append,
  heartbeat,
  heartbeatReply,
  inRole,
  lead,
  only,
  preVoteReply,
  ROLES,
  settledLeader,
  solo,
  timeoutNow,
  vote,
  voteReply,
} from './testing/solo.ts';
import type { Message, RaftRole } from './types.ts';

const texts = (node: SimNode): string[] => node.accepted.entriesHeld.map(entryText);

const CHANGES = {
  preCandidate: becomePreCandidate,
  candidate: becomeCandidate,
  leader: becomeLeader,
};

describe('roles', () => {
  it.each<[RaftRole, keyof typeof CHANGES, boolean]>([
    ['follower', 'preCandidate', true],
    ['follower', 'candidate', true],
    ['follower', 'leader', false],
    ['preCandidate', 'candidate', true],
    ['preCandidate', 'leader', false],
    ['candidate', 'preCandidate', true],
    ['candidate', 'leader', true],
    ['leader', 'preCandidate', false],
    ['leader', 'candidate', false],
    ['leader', 'leader', false],
  ])('C9 from %s to %s: %s', (from, to, legal) => {
    const hard = { term: 1, vote: 0, commit: 0 };
    const core = createCore(testConfig(1, [1, 2, 3]), new ArrayLog(), hard, 0, null);
    if (from === 'leader') becomeCandidate(core);
    if (from !== 'follower') CHANGES[from](core);
    expect(core.role).toBe(from);
    const change = () => CHANGES[to](core);
    if (legal) expect(change).not.toThrow();
    else expect(change).toThrow(/a leader became|a non-candidate/);
    expect(core.role).toBe(legal ? to : from);
  });

  it('C9 a term never falls', () => {
    const hard = { term: 5, vote: 0, commit: 0 };
    const core = createCore(testConfig(1, [1, 2, 3]), new ArrayLog(), hard, 0, null);
    expect(() => becomeFollower(core, 4, 0)).toThrow('the term went backwards');
  });

  // Each server draws one of 17 values, so that the first of four survivors shares its tick in one
  // case of nine.
  it.each([3, 5])('C6 of %d servers without a leader two seldom campaign in one tick', (size) => {
    const ids = Array.from({ length: size - 1 }, (_, i) => i + 2);
    let conflicts = 0;
    for (let seed = 1; seed <= 200; seed++) {
      const c = new Cluster({ size, config: (id) => ({ random: seeded(seed * 31 + id) }) });
      c.elect(1);
      c.crash(1);
      const up = () => ids.filter((id) => c.status(id).role !== 'follower').length;
      // Nothing is delivered, for all that counts is who campaigns first.
      while (up() === 0) for (const id of ids) c.node(id).raft.tick();
      if (up() > 1) conflicts++;
    }
    expect(conflicts).toBeGreaterThan(0);
    expect(conflicts / 200).toBeLessThan(0.3);
  });
});

describe('roles and terms', () => {
  it('C1 a fresh or restarted replica follows nobody, with term and vote from its disk', () => {
    const node = solo({ log: [1, 2], term: 5, vote: 3, commit: 1 });
    expect(node.status()).toMatchObject({ role: 'follower', leader: 0, term: 5, commit: 1 });
    node.raft.step(vote(2, 5, 9, 9));
    expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 2, granted: false }]);
    node.raft.step(vote(3, 5, 9, 9));
    expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 3, granted: true }]);
  });

  it.each(ROLES)(
    'C2 a %s adopts a higher term; only a leader message identifies the leader',
    (role) => {
      const snapshot = { index: 9, logTerm: 6, membership: votersOnly([1, 2, 3]) };
      for (const message of [
        heartbeat(3, 7),
        append(3, 7, [0, 0]),
        { type: 'snapshot', from: 3, to: 1, term: 7, ...snapshot } as const,
      ]) {
        const led = inRole(role);
        led.raft.step(message);
        expect(led.status()).toMatchObject({ role: 'follower', term: 7, leader: 3 });
      }
      const unled = inRole(role);
      unled.raft.step(ack(3, 7, 0));
      expect(unled.status()).toMatchObject({ role: 'follower', term: 7, leader: 0 });
      const asked = inRole(role);
      asked.raft.step(vote(3, 7, 9, 9, true));
      expect(asked.status()).toMatchObject({ role: 'follower', term: 7, leader: 0 });
    },
  );

  it.each(ROLES)('C3 a %s is not changed by messages of a lower term', (role) => {
    const node = inRole(role);
    const before = node.status();
    const stale: Message[] = [
      append(3, 1, [0, 0], entriesOf([1])),
      heartbeat(3, 1, 0),
      vote(3, 1, 9, 9),
      voteReply(3, 1, true),
      preVoteReply(3, 1, true),
      ack(3, 1, 1),
      heartbeatReply(3, 1),
      timeoutNow(3, 1),
    ];
    for (const message of stale) node.raft.step(message);
    node.settle();
    expect(node.status()).toEqual(before);
  });

  it('C4 after the timeout a follower asks for pre-votes, a majority of which makes it candidate', () => {
    const node = solo({ log: [1, 1], voters: [1, 2, 3, 4, 5] });
    for (let i = 0; i < 63; i++) node.raft.tick();
    expect(node.status().role).toBe('follower');
    for (let i = 0; i < 17; i++) node.raft.tick();
    const asked = only(node.flush(), 'preVote');
    const ask = { term: 2, lastIndex: 2, lastTerm: 1 };
    expect(asked.slice(0, 4)).toMatchObject([2, 3, 4, 5].map((to) => ({ to, ...ask })));
    node.raft.step(preVoteReply(2, 2, true));
    expect(node.status().role).toBe('preCandidate');
    node.raft.step(preVoteReply(3, 2, true));
    expect(node.status()).toMatchObject({ role: 'candidate', term: 2 });
    expect(only(node.flush(), 'vote')).toMatchObject(
      [2, 3, 4, 5].map((to) => ({ to, ...ask, forced: false })),
    );
  });

  it('C5 the timeout is drawn anew at each role change, and every value of [min, max] comes up', () => {
    const node = solo();
    const seen = new Set<number>();
    for (let term = 1; term < 600; term++) {
      node.raft.step(heartbeat(2, term));
      node.flush();
      let ticks = 0;
      while (node.status().role === 'follower' && ticks < 200) {
        node.raft.tick();
        ticks++;
      }
      seen.add(ticks);
    }
    expect([...seen].sort((a, b) => a - b)).toEqual(Array.from({ length: 17 }, (_, i) => 64 + i));
  });

  it('C7 a leader sends heartbeats without entries at each interval', () => {
    const node = lead(solo());
    node.take();
    for (let i = 0; i < 9; i++) node.raft.tick();
    expect(node.flush()).toEqual([]);
    node.raft.tick();
    expect(node.flush()).toMatchObject([
      { type: 'heartbeat', to: 2, readContext: 0 },
      { type: 'heartbeat', to: 3, readContext: 0 },
    ]);
  });

  it('C10 a leader that is told to campaign does not', () => {
    const node = lead(solo());
    const before = node.status();
    node.take();
    node.raft.campaign();
    expect(node.status()).toEqual(before);
    expect(node.flush()).toEqual([]);
  });

  it('C13 messages from strangers, to others, or pretending to be own are ignored', () => {
    const node = inRole('candidate');
    node.raft.step(voteReply(9, 2, true));
    node.raft.step({ ...voteReply(2, 2, true), to: 3 });
    node.raft.step(heartbeat(1, 9));
    expect(node.status()).toMatchObject({ role: 'candidate', term: 2 });
  });

  it('a candidate that this log does not know yet is heard: its membership may be on the way', () => {
    const node = solo();
    node.raft.step(vote(9, 9, 9, 9));
    expect(node.flush()).toMatchObject([{ type: 'voteReply', to: 9, term: 9, granted: true }]);
  });

  it('refuses settings that are unsafe together', () => {
    const start = (overrides: object) =>
      new Raft(
        testConfig(1, [1, 2, 3], overrides),
        new ArrayLog(),
        { term: 0, vote: 0, commit: 0 },
        0,
      );
    expect(() => start({})).not.toThrow();
    const membership = { ...NO_MEMBERS, voters: [1, 3, 2] };
    expect(() => start({ membership })).toThrow('not ascending');
    expect(() => start({ self: 0 })).toThrow('self 0');
    expect(() => start({ voteRefusalTicks: 64 })).toThrow('candidacyTicksMin');
    expect(() => start({ heartbeatTicks: 31 })).toThrow('heartbeatTicks');
    expect(() => start({ maxInflightBytes: 1 })).toThrow('maxAppendBytes');
    expect(() => start({ preVoteRetryTicks: 0 })).toThrow('preVoteRetryTicks');
  });

  it('stepping down leaves the log as it is, committed or not', () => {
    const node = settledLeader();
    node.raft.propose(encode('a'));
    node.settle();
    // This entry is not on the disk yet.
    node.raft.propose(encode('b'));
    node.raft.step(heartbeat(2, 2));
    expect(node.status()).toMatchObject({ role: 'follower', term: 2, lastIndex: 3 });
    node.settle();
    expect(texts(node)).toEqual(['1:', '1:a', '1:b']);
  });

  it('a follower whose disk stalls does not campaign against a leader that it hears', () => {
    const node = solo({ term: 1 });
    node.raft.step(append(2, 1, [0, 0], entriesOf([1])));
    // The disk never syncs.
    node.pump();
    for (let i = 0; i < 300; i++) {
      node.raft.tick();
      if (i % 10 === 0) node.raft.step(heartbeat(2, 1));
      node.pump();
    }
    expect(only(node.take(), 'preVote')).toEqual([]);
    expect(node.status()).toMatchObject({ role: 'follower', term: 1, leader: 2 });
  });
});
