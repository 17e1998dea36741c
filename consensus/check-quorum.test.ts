import { describe, expect, it } from 'vitest';
import { Cluster } from './testing/cluster.ts';
import { heartbeat, inRole, lead, only, preVote, solo, vote, voteReply } from './testing/solo.ts';

describe('the leader checks its quorum', () => {
  it('C41 a leader that hears a quorum stays', () => {
    const c = new Cluster();
    c.elect(1);
    c.crash(3);
    c.tick(1000);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
  });

  it('C42 without a quorum it steps down in the same term, within two intervals', () => {
    const c = new Cluster();
    c.elect(1);
    c.isolate(1);
    let ticks = 0;
    while (c.status(1).role === 'leader' && ticks < 200) {
      c.tick(1, [1]);
      ticks++;
    }
    expect(ticks).toBeGreaterThanOrEqual(60);
    expect(ticks).toBeLessThanOrEqual(120);
    expect(c.status(1)).toMatchObject({ role: 'follower', term: 1, leader: 0 });
  });

  it('C145 a slow leader is followed until the adaptive timeout ends, a dead one is not', () => {
    const ticksUntil = (c: Cluster, isSo: () => boolean): number => {
      let ticks = 0;
      for (; !isSo() && ticks < 1_000; ticks++) c.tick(1, [2, 3]);
      return ticks;
    };
    for (const isDead of [false, true]) {
      const c = new Cluster();
      c.elect(1);
      for (const id of [2, 3]) c.node(id).raft.setAdaptiveTimeout(300);
      c.isolate(1);
      if (isDead) for (const id of [2, 3]) c.node(id).raft.forgetLeader(1);
      const ticks = ticksUntil(c, () => c.status(2).term > 1 || c.status(3).term > 1);
      if (isDead) expect(ticks).toBeLessThan(300);
      else expect(ticks).toBeGreaterThan(300);
      expect(ticks).toBeLessThan(700);
    }
  });

  it('C145 a leader with slow peers waits for a quorum until the adaptive timeout ends', () => {
    const c = new Cluster();
    c.elect(1);
    c.node(1).raft.setAdaptiveTimeout(300);
    c.isolate(1);
    let ticks = 0;
    for (; c.status(1).role === 'leader' && ticks < 1_000; ticks++) c.tick(1, [1]);
    expect(ticks).toBeGreaterThanOrEqual(300);
    expect(ticks).toBeLessThanOrEqual(720);
  });

  it('C42 one that hears no quorum, but is heard, is replaced as soon as it steps down', () => {
    const c = new Cluster({ size: 5 });
    c.elect(1);
    // Server 3 lacks an entry by this.
    c.cutOneWay(1, 3);
    c.propose(1, 'x');
    c.settle();
    for (const deafTo of [3, 4, 5]) c.cutOneWay(deafTo, 1);
    for (let ticks = 0; c.status(1).role === 'leader' && ticks < 200; ticks++) c.tick(1, [1]);
    // The leader hears server 2, which may thus be cut off with it, so that another one must win.
    expect(c.leader()).toBe(4);
  });

  it('C42 a leader, or a candidate, that steps down in its term keeps its vote', () => {
    const leader = lead(solo());
    for (let i = 0; i < 60; i++) leader.raft.tick();
    const candidate = inRole('candidate');
    for (const from of [2, 3]) candidate.raft.step(voteReply(from, 2, false));
    for (const node of [leader, candidate]) {
      const { role, term } = node.status();
      expect(role).toBe('follower');
      node.flush();
      node.raft.step(vote(3, term, 9, 9));
      expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 3, granted: false }]);
    }
  });

  it('C43 who heard a leader lately ignores campaigns, unless forced by that leader', () => {
    const node = solo({ term: 1 });
    node.raft.step(heartbeat(2, 1));
    node.flush();
    for (let i = 0; i < 59; i++) node.raft.tick();
    node.raft.step(preVote(3, 2, 9, 9));
    node.raft.step(vote(3, 2, 9, 9));
    expect(node.flush()).toEqual([]);
    expect(node.status()).toMatchObject({ term: 1, leader: 2 });
    node.raft.step(vote(3, 2, 9, 9, true));
    expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 3, granted: true, term: 2 }]);
  });

  it('C43 the leader that a voter follows is not refused', () => {
    const node = solo({ term: 1 });
    node.raft.step(heartbeat(2, 1));
    node.flush();
    node.raft.step(preVote(2, 2, 1, 1));
    node.raft.step(vote(2, 2, 1, 1));
    expect(node.flush()).toMatchObject([
      { type: 'preVoteReply', granted: true },
      { type: 'voteReply', granted: true },
    ]);
  });

  it('C43 a live leader ignores campaigns', () => {
    const node = lead(solo());
    node.take();
    node.raft.step(vote(3, 9, 9, 9));
    node.raft.step(preVote(3, 9, 9, 9));
    expect(node.flush()).toEqual([]);
    expect(node.status()).toMatchObject({ role: 'leader', term: 1 });
  });

  it('C44 silence of exactly the threshold counts as expired', () => {
    const node = solo({ term: 1 });
    node.raft.step(heartbeat(2, 1));
    node.flush();
    for (let i = 0; i < 60; i++) node.raft.tick();
    node.raft.step(vote(3, 2, 9, 9));
    expect(only(node.flush(), 'voteReply')).toMatchObject([{ to: 3, granted: true }]);
  });

  it('C44 C143 after the loss of a leader the survivor of the near zone wins, in the first term', () => {
    for (let seed = 1; seed < 20; seed++) {
      const c = new Cluster({
        config: (id) => ({
          ...(id === 3 ? { candidacyTicksMin: 200, candidacyTicksMax: 260 } : {}),
          random: () => (seed * 0x9e3779b1 * id) >>> 0,
        }),
      });
      c.elect(1);
      c.tick(seed);
      c.crash(1);
      c.tick(80 + 12);
      expect(c.status(2)).toMatchObject({ role: 'leader', term: 2 });
    }
  });

  it('C45 voters that have begun to campaign themselves may replace a live leader', () => {
    const c = new Cluster();
    c.elect(1);
    c.cut(1, 2);
    c.cut(1, 3);
    // Servers 2 and 3 do not hear each other either.
    c.drop = ({ from, to }) => from + to === 5;
    c.tick(81, [2, 3]);
    expect([c.status(2).role, c.status(3).role]).toEqual(['preCandidate', 'preCandidate']);
    c.drop = () => false;
    c.elect(2);
    expect(c.status(2)).toMatchObject({ role: 'leader', term: 2 });
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    c.heal();
    c.tick(10);
    expect(c.status(1)).toMatchObject({ role: 'follower', leader: 2 });
  });

  it('C46 a replica stuck in a higher term frees itself by answering the leader', () => {
    const c = new Cluster({
      nodes: (id) => ({ hard: { term: id === 3 ? 5 : 1, vote: 0, commit: 0 } }),
    });
    c.isolate(3);
    c.elect(1);
    c.heal();
    c.tick(300);
    const leader = c.leader();
    expect(c.status(leader).term).toBeGreaterThan(5);
    for (const node of c.nodes) expect(node.status().leader).toBe(leader);
  });

  it('C49 who knows its leader dead grants pre-votes and campaigns at once', () => {
    const c = new Cluster();
    c.elect(1);
    c.crash(1);
    // The server follows another leader.
    c.node(2).raft.forgetLeader(3);
    expect(c.status(2).leader).toBe(1);
    for (const id of [2, 3]) c.node(id).raft.forgetLeader(1);
    expect(c.status(2)).toMatchObject({ role: 'follower', leader: 0, term: 1 });
    c.elect(2);
    expect(c.status(2)).toMatchObject({ role: 'leader', term: 2 });
    c.node(2).raft.forgetLeader(2);
    expect(c.status(2).role).toBe('leader');
  });

  it('C144 with any one link cut, either way or both, one leader stays and terms stop growing', () => {
    for (const [a, b] of [
      [1, 2],
      [1, 3],
      [2, 3],
      [2, 1],
      [3, 1],
      [3, 2],
    ] as const) {
      for (const both of [true, false]) {
        const c = new Cluster();
        c.elect(1);
        if (both) c.cut(a, b);
        else c.cutOneWay(a, b);
        c.tick(400);
        const { highestTerm } = c.checker;
        expect(highestTerm).toBeLessThanOrEqual(3);
        c.tick(600);
        expect(c.checker.highestTerm).toBe(highestTerm);
        const leader = c.leader();
        expect(c.propose(leader, 'x')).toHaveProperty('index');
        c.tick(30);
        expect(c.applied(leader).at(-1)).toMatch(/:x$/);
      }
    }
  });
});
