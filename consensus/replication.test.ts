import { describe, expect, it } from 'vitest';
import { votersOnly } from './membership.ts';
import { InvariantError, Raft } from './raft.ts';
import { Cluster } from './testing/cluster.ts';
import { testConfig } from './testing/config.ts';
import { ArrayLog, encode, entriesOf, entryText, type SimNode } from './testing/node.ts';
import {
  ack,
  append,
  entry,
  heartbeat,
  lead,
  only,
  settledLeader,
  solo,
  timeoutNow,
  voteReply,
} from './testing/solo.ts';

const terms = (node: SimNode): number[] => node.accepted.entriesHeld.map((e) => e.term);

describe('replication and commit', () => {
  it('C50 a proposal is sent at once, committed when a majority has it, applied, and then told', () => {
    const node = settledLeader();
    expect(node.raft.propose(encode('a'))).toEqual({ index: 2, term: 1 });
    const output = node.raft.takeOutput();
    expect(only(output.sendNow, 'append')).toMatchObject(
      [2, 3].map((to) => ({ to, prevIndex: 1, prevTerm: 1, commit: 1, entries: [{ index: 2 }] })),
    );
    expect(output.entries.map(entryText)).toEqual(['1:a']);
    expect(output.mustSync).toBe(true);
    expect(output.committed).toEqual([]);
    node.accepted.write(output.entries);
    node.pending.push(output);
    node.sync();
    expect(node.status().commit).toBe(1);
    node.raft.step(ack(2, 1, 2));
    const told = node.flush();
    expect(node.applied.map(entryText)).toEqual(['1:', '1:a']);
    expect(only(told, 'append')).toMatchObject([{ to: 2, commit: 2, prevIndex: 2, entries: [] }]);
  });

  it.each([
    [1, 0, true],
    [3, 0, false],
    [3, 1, true],
    [4, 1, false],
    [4, 2, true],
    [5, 1, false],
    [5, 2, true],
  ])('C51 of %d servers, %d others have it: committed is %s', (size, others, committed) => {
    const node = settledLeader({ voters: Array.from({ length: size }, (_, i) => i + 1) });
    node.raft.propose(encode('a'));
    node.settle();
    for (let id = 2; id < 2 + others; id++) node.raft.step(ack(id, 1, 2));
    node.settle();
    expect(node.status().commit).toBe(committed ? 2 : 1);
  });

  it('C52 the local log counts once durable', () => {
    const node = settledLeader();
    node.raft.propose(encode('a'));
    node.pump();
    node.raft.step(ack(2, 1, 2));
    expect(node.status().commit).toBe(1);
    node.sync();
    expect(node.status().commit).toBe(2);
    // Two acks of peers suffice while the leader's disk is slow, but the leader applies only what
    // is on its own disk.
    node.raft.propose(encode('b'));
    node.pump();
    node.raft.step(ack(2, 1, 3));
    node.raft.step(ack(3, 1, 3));
    node.pump();
    expect(node.status().commit).toBe(3);
    expect(node.applied).toHaveLength(2);
    node.settle();
    expect(node.applied).toHaveLength(3);
  });

  it('C52 a stale own ack is nothing in a later term', () => {
    const node = settledLeader();
    node.raft.propose(encode('a'));
    // The leader's ack of entry 2 hangs at the disk.
    node.pump();
    // A leader of term 2 replaces the entry.
    node.raft.step(append(2, 2, [1, 1], [entry(2, 2, '')]));
    node.raft.step(timeoutNow(2, 2));
    node.raft.step(voteReply(2, 3, true));
    // The disk ends the write of term 1, whose ack is of that term too.
    node.sync(1);
    expect(node.status().role).toBe('candidate');
    node.pump();
    node.sync();
    expect(node.status()).toMatchObject({ role: 'leader', term: 3, commit: 1 });
    expect(node.status().peers[0]).toMatchObject({ id: 1, match: 0 });
    node.raft.step(ack(1, 1, 2));
    expect(node.status().peers[0]).toMatchObject({ id: 1, match: 0 });
    node.settle();
    expect(node.status().peers[0]).toMatchObject({ id: 1, match: 3 });
  });

  it.each([
    // Each row has the peers' acks for a leader of five servers that holds ten entries.
    [[10, 10, 1, 1], 10],
    [[10, 5, 1, 1], 5],
    [[3, 5, 7, 9], 7],
    [[1, 1, 1, 10], 1],
    [[4, 4, 4, 4], 4],
  ])('C53 C54 acks %j commit %d and all before it', (acks, commit) => {
    const node = settledLeader({ voters: [1, 2, 3, 4, 5] });
    for (let i = 2; i <= 10; i++) node.raft.propose(encode(`${i}`));
    node.settle();
    for (const [i, index] of acks.entries()) node.raft.step(ack(i + 2, 1, index));
    node.settle();
    expect(node.status().commit).toBe(commit);
    expect(node.applied).toHaveLength(commit);
  });

  it('C58 a new leader appends an empty entry of its term at once', () => {
    const node = lead(solo({ log: [1, 1] }));
    expect(node.accepted.entriesHeld.at(-1)).toMatchObject({ term: 2, index: 3, kind: 0 });
    expect(node.accepted.entriesHeld.at(-1)?.payload.byteLength).toBe(0);
    expect(only(node.take(), 'append')).toMatchObject(
      [2, 3].map((to) => ({ to, prevIndex: 2, prevTerm: 1, entries: [{ term: 2, index: 3 }] })),
    );
  });

  it('C60 delayed appends of an old leader do not touch what a newer one wrote', () => {
    const node = solo({ log: [1], term: 1 });
    node.raft.step(append(3, 2, [1, 1], [entry(2, 2)]));
    node.raft.step(append(2, 1, [1, 1], [entry(1, 2), entry(1, 3)]));
    expect(node.flush()).toMatchObject([
      { type: 'heartbeatReply', to: 2, term: 2 },
      { type: 'appendReply', to: 3, rejected: false, index: 2 },
    ]);
    expect(terms(node)).toEqual([1, 2]);
  });

  it('C61 reordered and repeated appends give the same log', () => {
    const first = append(2, 1, [0, 0], [entry(1, 1), entry(1, 2)]);
    const second = append(2, 1, [1, 2], [entry(1, 3)], 3);
    const node = solo();
    for (const message of [second, first, second, first, second, first]) node.raft.step(message);
    const replies = only(node.flush(), 'appendReply');
    expect(replies.map(({ index, rejected }) => [index, rejected])).toEqual([
      [2, true],
      [2, false],
      [3, false],
      // An append below the commit is acknowledged with the commit.
      [3, false],
      [3, false],
      [3, false],
    ]);
    expect(terms(node)).toEqual([1, 1, 1]);
    expect(node.status().commit).toBe(3);
  });

  it('C62 C136 what is committed comes in pages, in order, each entry once', () => {
    // The payloads are "1" to "10".
    const log = entriesOf(Array.from({ length: 10 }, () => 1));
    const hard = { term: 1, vote: 0, commit: 10 };
    const config = testConfig(1, [1, 2, 3], { maxCommittedBytesPerOutput: 3 });
    const raft = new Raft(config, new ArrayLog(log), hard, 0);
    const seen: number[] = [];
    for (const applied of [3, 6, 9, 10]) {
      const { committed } = raft.takeOutput();
      seen.push(...committed.map(({ index }) => index));
      expect(seen.at(-1)).toBe(applied);
      // The quota is used up until something is applied.
      expect(raft.hasOutput()).toBe(false);
      raft.appliedTo(applied);
    }
    expect(seen).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(raft.hasOutput()).toBe(false);
  });

  it('C63 a restart delivers what is committed above applied, and nothing else', () => {
    const hard = { term: 1, vote: 0, commit: 2 };
    const raft = new Raft(testConfig(1, [1, 2, 3]), new ArrayLog(entriesOf([1, 1, 1])), hard, 1);
    expect(raft.takeOutput()).toEqual({
      sendNow: [],
      entries: [],
      hardState: null,
      mustSync: false,
      durable: null,
      sendAfterDurable: [],
      committed: [entriesOf([1, 1, 1])[1]],
      reads: [],
      readsDropped: [],
      snapshot: null,
      recovered: false,
    });
    expect(raft.hasOutput()).toBe(false);
  });

  it.each([
    [4, 0],
    [0, 4],
  ])('C64 refuses to start with commit %d and applied %d on a log of 3', (commit, applied) => {
    const store = new ArrayLog(entriesOf([1, 1, 1]));
    const start = () =>
      new Raft(testConfig(1, [1, 2, 3]), store, { term: 1, vote: 0, commit }, applied);
    expect(start).toThrow(InvariantError);
  });

  it('C64 refuses to start with a commit below a compacted log', () => {
    const store = new ArrayLog(entriesOf([1, 1, 1]));
    store.compact(2, votersOnly([1, 2, 3]));
    const start = () =>
      new Raft(testConfig(1, [1, 2, 3]), store, { term: 1, vote: 0, commit: 1 }, 1);
    expect(start).toThrow('outside the log [2, 3]');
  });

  it('a state machine that is ahead of an unsynced commit index advances the commit', () => {
    const store = new ArrayLog(entriesOf([1, 1, 1]));
    const raft = new Raft(testConfig(1, [1, 2, 3]), store, { term: 1, vote: 0, commit: 1 }, 2);
    expect(raft.status()).toMatchObject({ commit: 2, applied: 2 });
    expect(raft.takeOutput().hardState).toMatchObject({ commit: 2 });
  });

  it('C65 only a changed term or vote, or entries, need a sync', () => {
    const node = solo({ log: [1, 1], term: 1 });
    node.raft.step(heartbeat(2, 1, 2));
    const moved = node.raft.takeOutput();
    expect(moved.hardState).toEqual({ term: 1, vote: 0, commit: 2 });
    expect(moved.mustSync).toBe(false);
    node.raft.step(append(2, 1, [1, 2], [entry(1, 3)]));
    expect(node.raft.takeOutput()).toMatchObject({
      mustSync: true,
      hardState: null,
      durable: { index: 3 },
    });
    node.raft.step(heartbeat(2, 2));
    expect(node.raft.takeOutput().mustSync).toBe(true);
  });

  it('C66 an entry is not applied before it is durable here, committed or not', () => {
    const node = solo();
    node.raft.step(append(2, 1, [0, 0], [entry(1, 1), entry(1, 2)], 2));
    node.pump();
    expect(node.status().commit).toBe(2);
    expect(node.applied).toEqual([]);
    node.settle();
    expect(node.applied).toHaveLength(2);
  });
});

describe('commit only by entries of the own term', () => {
  it('C79 C80 an old entry on a majority is committed only with one of the own term', () => {
    const node = lead(solo({ log: [1, 2] }));
    expect(node.status()).toMatchObject({ term: 3, commit: 0, ownTermCommitted: false });
    node.raft.step(ack(2, 3, 2));
    node.raft.step(ack(3, 3, 2));
    node.settle();
    expect(node.status().commit).toBe(0);
    node.raft.step(ack(2, 3, 3));
    node.settle();
    expect(node.status()).toMatchObject({ commit: 3, ownTermCommitted: true });
  });

  it('C81 the history of figure 8 un-commits nothing', () => {
    const c = new Cluster({ size: 5 });
    // (a) Server 1 leads term 1, and then its entry 2 reaches only server 2.
    c.elect(1);
    c.partition([1, 2], [3, 4, 5]);
    c.propose(1, 'two');
    c.settle();
    expect(c.log(2)).toEqual(['1:', '1:two']);
    // (b) Server 1 dies, and 5 wins with 3 and 4, but writes its entry alone.
    c.crash(1);
    c.crash(2);
    c.tick(61, [3, 4, 5]);
    c.node(5).raft.campaign();
    c.hold = ({ type }) => type === 'append';
    c.settle();
    expect(c.status(5).role).toBe('leader');
    // (c) Server 5 dies, and 1 returns, wins with 2 to 4, brings its old entry to a majority, and
    // dies.
    c.crash(5);
    c.held = [];
    c.hold = () => false;
    c.heal();
    c.restart(1);
    c.restart(2);
    c.hold = (message) => message.type === 'append' && message.entries.some(({ term }) => term > 2);
    c.tick(61, [1, 2, 3, 4]);
    for (let i = 0; i < 5 && c.leader() !== 1; i++) {
      c.elect(1);
      c.tick(1);
    }
    expect(c.leader()).toBe(1);
    c.tick(40, [1, 2, 3, 4]);
    expect(c.status(1).commit).toBeLessThan(2);
    // (d) Server 5 returns and may overwrite what a majority holds, for nobody has committed it.
    c.crash(1);
    c.held = [];
    c.hold = () => false;
    c.restart(5);
    c.tick(400, [2, 3, 4, 5]);
    c.restart(1);
    c.tick(100);
    // The cluster's checker has watched over safety all along.
    expect(c.leader()).not.toBe(0);
    for (const node of c.nodes) expect(c.applied(node.id)).toEqual(c.applied(1));
  });
});

describe('C137 completions of writes that were overtaken', () => {
  it('an overwritten write does not make newer entries of the same index durable', () => {
    const node = solo();
    node.raft.step(append(2, 1, [0, 0], [entry(1, 1)]));
    const first = node.raft.takeOutput();
    node.raft.step(append(3, 2, [0, 0], [entry(2, 1)], 1));
    const second = node.raft.takeOutput();
    expect([first.durable, second.durable]).toEqual([
      { term: 1, index: 1 },
      { term: 2, index: 1 },
    ]);
    node.raft.durable(1, 1);
    expect(node.raft.takeOutput().committed).toEqual([]);
    node.accepted.write(second.entries);
  });

  it('also not when the same entry comes back a third time', () => {
    const log = new ArrayLog();
    const raft = new Raft(testConfig(1, [1, 2, 3]), log, { term: 0, vote: 0, commit: 0 }, 0);
    raft.step(append(2, 1, [0, 0], [entry(1, 1)]));
    const a = raft.takeOutput();
    raft.step(append(3, 2, [0, 0], [entry(2, 1)]));
    const b = raft.takeOutput();
    raft.step(append(2, 3, [0, 0], [entry(1, 1)], 1));
    const c = raft.takeOutput();
    // This write ends first: the disk now holds (1, 1), but (2, 1) will replace it next.
    log.write(a.entries);
    raft.durable(1, 1);
    expect(raft.hasOutput()).toBe(false);
    log.write(b.entries);
    raft.durable(2, 1);
    expect(raft.hasOutput()).toBe(false);
    log.write(c.entries);
    raft.durable(3, 1);
    expect(raft.takeOutput().committed.map(entryText)).toEqual(['1:1']);
  });

  it('nor within one term, when its leader replaces a tail that was being written', () => {
    const log = new ArrayLog();
    const raft = new Raft(testConfig(1, [1, 2, 3]), log, { term: 0, vote: 0, commit: 0 }, 0);
    raft.step(append(2, 1, [0, 0], [entry(1, 1), entry(1, 2)]));
    const a = raft.takeOutput();
    raft.step(heartbeat(3, 2));
    // The output of this rejection reports the old tail as durable, as (2, 2).
    raft.step(append(3, 2, [9, 9]));
    const b = raft.takeOutput();
    raft.step(append(3, 2, [1, 1], [entry(2, 2)], 2));
    const c = raft.takeOutput();
    expect([b.durable, c.durable]).toEqual([
      { term: 2, index: 2 },
      { term: 2, index: 2 },
    ]);
    log.write(a.entries);
    raft.durable(1, 2);
    raft.durable(2, 2);
    expect(raft.hasOutput()).toBe(false);
    log.write(c.entries);
    raft.durable(2, 2);
    expect(raft.takeOutput().committed.map(entryText)).toEqual(['1:1', '2:2']);
  });

  it('a completion that belongs to no write is fatal', () => {
    expect(() => solo().raft.durable(1, 1)).toThrow(InvariantError);
  });
});
