import { describe, expect, it } from 'vitest';
import { Cluster } from './testing/cluster.ts';
import type { LogPosition } from './types.ts';

/** Server 3 has acknowledged a, b and c, and lost what followed its first entry. */
function withCorruption(): Cluster {
  const cluster = new Cluster();
  cluster.elect(1);
  for (const text of ['a', 'b', 'c']) cluster.propose(1, text);
  cluster.settle();
  cluster.crash(3);
  cluster.node(3).booksIndex = 0;
  cluster.node(3).applied = [];
  cluster.node(3).loseEntries(1);
  cluster.restart(3);
  return cluster;
}

describe('a replica that lost entries it had acknowledged', () => {
  it('C141 gets them back from the leader and recovers', () => {
    const cluster = withCorruption();
    expect(cluster.status(3)).toMatchObject({ recovery: { held: null }, lastIndex: 1 });
    cluster.tick(30);
    expect(cluster.status(3)).toMatchObject({ recovery: null, lastIndex: 4 });
    expect(cluster.log(3)).toEqual(cluster.log(1));
    expect(cluster.node(3).recovering).toBe(false);
  });

  it('C141 neither campaigns nor votes before: an entry that it helped to commit is never lost', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    cluster.isolate(2);
    cluster.propose(1, 'a');
    // Servers 1 and 3 have committed these.
    cluster.settle();
    expect(cluster.status(1).commit).toBe(2);
    cluster.crash(1);
    cluster.crash(3);
    cluster.node(3).booksIndex = 0;
    cluster.node(3).applied = [];
    cluster.node(3).loseEntries(1);
    cluster.restart(3);
    cluster.heal();
    cluster.tick(500);
    // Server 2 lacks a, and would win with the vote of 3.
    expect(cluster.leader()).toBe(0);
    cluster.restart(1);
    cluster.tick(500);
    expect(cluster.log(cluster.leader())).toContain('1:a');
    expect(cluster.status(3).recovery).toBeNull();
  });

  it('C141 votes by what it once held, where that is known: two of three disks may be corrupt', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    for (const text of ['a', 'b', 'c']) cluster.propose(1, text);
    cluster.settle();
    for (const id of [1, 3]) {
      cluster.crash(id);
      cluster.node(id).booksIndex = 0;
      cluster.node(id).applied = [];
      cluster.node(id).loseEntries(1, true);
      cluster.restart(id);
    }
    expect(cluster.status(1).recovery).toEqual({ held: { term: 1, index: 4 }, goal: 0 });
    cluster.tick(500);
    expect(cluster.leader()).toBe(2);
    expect(cluster.status(1)).toMatchObject({ recovery: null, commit: 5 });
    expect(cluster.log(3)).toEqual(cluster.log(2));
  });

  it('C141 gives no vote to a log that ends before what it once held', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    cluster.isolate(2);
    cluster.propose(1, 'a');
    // Servers 1 and 3 have committed these.
    cluster.settle();
    for (const id of [1, 3]) {
      cluster.crash(id);
      cluster.node(id).booksIndex = 0;
      cluster.node(id).applied = [];
      cluster.node(id).loseEntries(1, true);
    }
    cluster.restart(3);
    cluster.heal();
    cluster.tick(500);
    expect(cluster.leader()).toBe(0);
  });

  it('an ack from before the loss, late, does not hold it back', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    cluster.hold = ({ type, from }) => type === 'appendReply' && from === 3;
    for (const text of ['a', 'b', 'c']) cluster.propose(1, text);
    cluster.settle();
    const late = cluster.held;
    cluster.held = [];
    cluster.hold = () => false;
    cluster.crash(3);
    cluster.node(3).loseEntries(1);
    cluster.restart(3);
    cluster.drop = ({ type, to }) => type === 'append' && to === 3;
    // Server 3 asks in this time, and is answered.
    cluster.tick(12);
    for (const message of late) cluster.node(1).raft.step(message);
    cluster.drop = () => false;
    cluster.propose(1, 'd');
    cluster.tick(30);
    expect(cluster.status(3)).toMatchObject({ recovery: null, lastIndex: 5 });
  });

  it('starts over when the leader changes before it has recovered', () => {
    const cluster = withCorruption();
    cluster.drop = ({ type, to }) => type === 'append' && to === 3;
    cluster.tick(30);
    expect(cluster.status(3).recovery).not.toBeNull();
    cluster.drop = () => false;
    cluster.node(1).raft.transferLeadership(2);
    cluster.settle();
    cluster.tick(30);
    expect(cluster.leader()).toBe(2);
    expect(cluster.status(3)).toMatchObject({ recovery: null, lastIndex: 5 });
  });

  it('takes no answer that was meant for an earlier start', () => {
    const cluster = withCorruption();
    cluster.hold = ({ type }) => type === 'recoverReply' || type === 'append';
    cluster.tick(12);
    const stale = cluster.held.filter(({ type }) => type === 'recoverReply');
    expect(stale.length).toBeGreaterThan(0);
    cluster.held = [];
    cluster.crash(3);
    cluster.restart(3);
    for (const message of stale) cluster.node(3).raft.step(message);
    expect(cluster.status(3).recovery).not.toBeNull();
    cluster.hold = () => false;
    cluster.tick(30);
    expect(cluster.status(3).recovery).toBeNull();
  });
});

describe('a replica with an unconfirmed log tail', () => {
  it('leaves the server that has the entry time to be elected', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    cluster.isolate(2);
    cluster.propose(1, 'a');
    cluster.settle();
    for (const id of [1, 3]) cluster.crash(id);
    Object.assign(cluster.node(3), { booksIndex: 0, applied: [], isUnconfirmed: true });
    cluster.node(3).loseEntries(1, true);
    cluster.restart(3);
    cluster.heal();
    cluster.tick(40);
    expect(cluster.leader()).toBe(0);
    cluster.restart(1);
    cluster.tick(500);
    expect(cluster.log(3)).toContain('1:a');
    expect(cluster.status(3).recovery).toBeNull();
  });

  it('does not wait for ever for an entry that nobody has', () => {
    const cluster = new Cluster();
    cluster.elect(1);
    for (const id of [1, 2, 3]) {
      cluster.crash(id);
      const held = { term: 1, index: 2 };
      Object.assign(cluster.node(id), { recovering: true, held, isUnconfirmed: true });
      cluster.restart(id);
    }
    cluster.tick(500);
    expect(cluster.leader()).not.toBe(0);
    for (const id of [1, 2, 3]) expect(cluster.status(id).recovery).toBeNull();
  });
});

describe('a replica that learns of entries which it may have forgotten', () => {
  /** Only server 1 has the entry 'a', and it is down. */
  function withLoneEntry() {
    const cluster = new Cluster();
    cluster.elect(1);
    cluster.isolate(1);
    const position = cluster.propose(1, 'a') as LogPosition;
    cluster.settle();
    for (const id of [1, 2, 3]) cluster.crash(id);
    for (const id of [2, 3]) cluster.restart(id);
    cluster.heal();
    return { cluster, position };
  }

  it('gives up its campaign, and leaves the server that has them time to be elected', () => {
    const { cluster, position } = withLoneEntry();
    cluster.node(2).raft.campaign();
    cluster.node(2).raft.suspectLoss(position);
    cluster.tick(40);
    expect(cluster.leader()).toBe(0);
    cluster.restart(1);
    cluster.tick(500);
    expect([cluster.log(2).includes('1:a'), cluster.status(2).recovery]).toEqual([true, null]);
  });

  it('counts the wait from when it can first hear its peers', () => {
    const { cluster, position } = withLoneEntry();
    cluster.node(2).raft.suspectLoss(position);
    cluster.isolate(2);
    cluster.tick(500);
    cluster.node(2).raft.restartTailWait();
    cluster.heal();
    cluster.tick(40);
    expect(cluster.leader()).toBe(0);
  });

  it('does not wait for ever, however often it is told', () => {
    const { cluster, position } = withLoneEntry();
    for (let i = 0; i < 500 && cluster.leader() === 0; i += 1) {
      cluster.node(2).raft.suspectLoss(position);
      cluster.tick();
    }
    expect(cluster.leader()).not.toBe(0);
  });
});
