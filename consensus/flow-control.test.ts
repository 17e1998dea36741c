import { describe, expect, it } from 'vitest';
import { Cluster } from './testing/cluster.ts';
import { encode, type SimNode } from './testing/node.ts';
import {
  ack,
  append,
  entry,
  heartbeat,
  heartbeatReply,
  lead,
  only,
  settledLeader,
  solo,
  timeoutNow,
  voteReply,
} from './testing/solo.ts';

const _terms = (node: SimNode): number[] => node.accepted.entriesHeld.map((e) => e.term);

describe('flow control', () => {
  const windows = { maxInflightAppends: 3, maxAppendBytes: 4, maxInflightBytes: 1000 };

  function fill(node: SimNode, count: number): void {
    for (let i = 0; i < count; i++) node.raft.propose(encode('xxxx'));
  }

  it('C130 a full window stops entries; acks free what they cover, stale acks nothing', () => {
    const node = settledLeader({ config: windows });
    fill(node, 5);
    const to2 = () => only(node.flush(), 'append').filter(({ to }) => to === 2);
    expect(to2().map(({ entries }) => entries[0]?.index)).toEqual([2, 3, 4]);
    node.raft.step(ack(2, 1, 1));
    expect(to2()).toEqual([]);
    node.raft.step(ack(2, 1, 3));
    expect(to2().map(({ entries }) => entries[0]?.index)).toEqual([5, 6]);
  });

  it('a recovering peer that asks twice gets its entries once', () => {
    const node = settledLeader();
    fill(node, 3);
    node.flush();
    const asking = { type: 'recover', from: 2, to: 1, term: 1, context: 7, index: 0 } as const;
    node.raft.step(asking);
    node.raft.step(asking);
    expect(only(node.flush(), 'append').map(({ entries }) => entries.length)).toEqual([4, 0]);
  });

  it('C130 the window counts bytes too', () => {
    const node = settledLeader({
      config: { ...windows, maxInflightAppends: 99, maxInflightBytes: 8 },
    });
    fill(node, 5);
    expect(only(node.flush(), 'append').filter(({ to }) => to === 2)).toHaveLength(2);
  });

  it('a peer that lacks what is committed gets less at a time, and all in the end', () => {
    const c = new Cluster({ config: { ...windows, maxInflightAppends: 99, maxCatchUpBytes: 8 } });
    c.elect(1);
    c.crash(3);
    for (let i = 0; i < 8; i++) c.propose(1, 'xxxx');
    c.settle();
    c.restart(3);
    let onItsWay = 0;
    let most = 0;
    c.onMessage = (message) => {
      if (message.type === 'append' && message.to === 3) onItsWay += message.entries.length;
    };
    while (c.status(3).lastIndex < 9) {
      onItsWay = 0;
      for (const id of c.ids) c.node(id).raft.tick();
      for (let moved = true; moved; most = Math.max(most, onItsWay)) {
        onItsWay = 0;
        moved = c.round();
      }
    }
    expect(most).toBe(2);
  });

  it('C131 a full window whose messages are lost recovers by a heartbeat reply', () => {
    const c = new Cluster({ config: windows });
    c.elect(1);
    c.drop = ({ type, to }) => type === 'append' && to === 3;
    for (let i = 0; i < 8; i++) c.propose(1, 'xxxx');
    c.settle();
    expect(c.status(3).lastIndex).toBe(1);
    c.drop = () => false;
    c.tick(11);
    expect(c.status(3)).toMatchObject({ lastIndex: 9, commit: 9 });
  });

  it('C132 a probed peer gets one append a heartbeat interval', () => {
    const node = lead(solo());
    node.take();
    fill(node, 3);
    for (let i = 0; i < 9; i++) node.raft.tick();
    expect(only(node.flush(), 'append')).toEqual([]);
    // A peer that was paused for 4 s sends all its replies at once.
    const answerAll = () => {
      for (let i = 0; i < 80; i++) node.raft.step(heartbeatReply(2, 1));
      return only(node.flush(), 'append').filter(({ to }) => to === 2);
    };
    expect(answerAll()).toHaveLength(1);
    expect(answerAll()).toHaveLength(0);
    for (let i = 0; i < node.config.heartbeatTicks; i++) node.raft.tick();
    expect(answerAll()).toHaveLength(1);
  });

  it('C133 a replicating peer is sent ahead of its acks', () => {
    const node = settledLeader();
    node.raft.propose(encode('a'));
    node.raft.propose(encode('b'));
    const prevs = only(node.flush(), 'append').filter(({ to }) => to === 2);
    expect(prevs.map(({ prevIndex }) => prevIndex)).toEqual([1, 2]);
    expect(node.status().peers[1]).toMatchObject({ match: 1, next: 4 });
  });

  it('C134 an unreachable peer is probed, and recovers by the next heartbeat reply', () => {
    const node = settledLeader();
    node.raft.reportUnreachable(2);
    expect(node.status().peers[1]).toMatchObject({ state: 'probe', match: 1, next: 2 });
    node.raft.step(heartbeatReply(2, 1));
    expect(only(node.flush(), 'append')).toMatchObject([{ to: 2, prevIndex: 1, entries: [] }]);
    node.raft.step(ack(2, 1, 1));
    expect(node.status().peers[1]).toMatchObject({ state: 'replicate' });
  });

  it('C135 proposals above the quota are refused, but one always fits, and empty ones do', () => {
    const node = settledLeader({ config: { maxUncommittedBytes: 10 } });
    const refused = { refused: 'quota_exceeded' };
    expect(node.raft.propose(new Uint8Array(99))).toMatchObject({ index: 2 });
    expect(node.raft.propose(new Uint8Array(1))).toEqual(refused);
    expect(node.raft.propose(new Uint8Array(0))).toMatchObject({ index: 3 });
    node.settle();
    node.raft.step(ack(2, 1, 3));
    node.settle();
    expect(node.raft.propose(new Uint8Array(6))).toMatchObject({ index: 4 });
    expect(node.raft.propose(new Uint8Array(5))).toEqual(refused);
    expect(node.raft.propose(new Uint8Array(4))).toMatchObject({ index: 5 });
  });

  it('C135 the quota is of proposals: a change of members that commits frees none of it', () => {
    const node = settledLeader({ config: { maxUncommittedBytes: 10 } });
    node.raft.changeMembership({ voters: [1, 2, 3], learners: [4] });
    node.settle();
    node.raft.step(ack(2, 1, 2));
    node.settle();
    expect(node.raft.propose(new Uint8Array(10))).toMatchObject({ index: 3 });
    expect(node.raft.propose(new Uint8Array(1))).toEqual({ refused: 'quota_exceeded' });
  });

  it('C135 the quota starts anew with a term', () => {
    const node = settledLeader({ config: { maxUncommittedBytes: 10 } });
    node.raft.propose(new Uint8Array(10));
    node.flush();
    node.raft.step(heartbeat(2, 2));
    node.raft.step(timeoutNow(2, 2));
    node.settle();
    node.raft.step(voteReply(2, 3, true));
    expect(node.raft.propose(new Uint8Array(10))).toHaveProperty('index');
    node.settle();
    // This commits the bytes of both terms.
    node.raft.step(ack(2, 3, node.status().lastIndex));
    node.settle();
    expect(node.raft.propose(new Uint8Array(10))).toHaveProperty('index');
    expect(node.raft.propose(new Uint8Array(1))).toHaveProperty('refused');
  });

  it('C55 C56 a proposal elsewhere than at the leader is refused with what is known of it', () => {
    const node = solo({ term: 1 });
    expect(node.raft.propose(encode('a'))).toEqual({ refused: 'not_leader', leader: 0 });
    node.raft.step(heartbeat(3, 1));
    expect(node.raft.propose(encode('a'))).toEqual({ refused: 'not_leader', leader: 3 });
    node.raft.step(timeoutNow(3, 1));
    expect(node.raft.propose(encode('a'))).toEqual({ refused: 'not_leader', leader: 0 });
  });

  it('C8 a heartbeat carries no more commit than the peer is known to hold', () => {
    const node = settledLeader();
    node.raft.propose(encode('a'));
    node.flush();
    node.raft.step(ack(2, 1, 2));
    node.flush();
    for (let i = 0; i < 10; i++) node.raft.tick();
    expect(only(node.flush(), 'heartbeat')).toMatchObject([
      { to: 2, commit: 2 },
      { to: 3, commit: 1 },
    ]);
  });
});

describe('a group that delays commits', () => {
  const elected = () => {
    const c = new Cluster({ config: { delaysCommits: true } });
    c.elect(1);
    return { c, commits: () => c.nodes.map(({ raft }) => raft.commit) };
  };

  it('C148 sends the commit of a command with the next heartbeat', () => {
    const { c, commits } = elected();
    c.propose(1, 'x');
    c.settle();
    expect(commits()).toEqual([2, 1, 1]);
    c.tick(c.node(1).config.heartbeatTicks);
    expect(commits()).toEqual([2, 2, 2]);
  });

  it('C148 sends the commit of a new term and of new members at once', () => {
    const { c, commits } = elected();
    expect(commits()).toEqual([1, 1, 1]);
    c.node(1).raft.changeMembership({ voters: [1, 2], learners: [3] });
    c.settle();
    expect(commits()).toEqual([2, 2, 2]);
  });

  it('C148 a follower takes the index of a read as committed, as far as its log is known to match', () => {
    const node = solo({ term: 2, log: [1, 1, 1] });
    node.raft.step(append(2, 2, [1, 1], [entry(1, 2)]));
    node.raft.requestRead(7);
    node.raft.step({ type: 'readReply', from: 2, to: 1, term: 2, context: 7, index: 3 });
    expect(node.raft.commit).toBe(2);
  });
});
