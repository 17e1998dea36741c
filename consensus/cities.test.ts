import { describe, expect, it } from 'vitest';
import { decodeMembership, encodeMembership, isJoint, votersOnly } from './membership.ts';
import { reachedInTwoCities, UNKNOWN_ZONE } from './quorum.ts';
import { Cluster } from './testing/cluster.ts';

const VOTERS = [1, 2, 3];

/** Server 1 leads, and servers 3 and 4 are in the other city. Server 4 is no member yet. */
function twoCities() {
  const cluster = new Cluster({
    size: 4,
    voters: VOTERS,
    config: { cityOf: (id) => Number(id >= 3) },
  });
  cluster.elect(1);
  const { raft } = cluster.node(1);
  const setRule = (inTwoCities: boolean) => {
    raft.changeMembership({ voters: VOTERS, learners: [], inTwoCities });
    cluster.settle();
  };
  const commits = () => {
    cluster.propose(1, 'a');
    cluster.tick(10);
    return raft.commit === raft.status().lastIndex;
  };
  const cutCity = (isCut: boolean) => {
    cluster.drop = ({ to }) => isCut && to === 3;
  };
  return { cluster, setRule, commits, cutCity };
}

describe('commits in two cities', () => {
  it('wait for the other city once the membership says so', () => {
    const { setRule, commits, cutCity } = twoCities();
    cutCity(true);
    expect(commits()).toBe(true);
    setRule(true);
    expect(commits()).toBe(false);
    cutCity(false);
    expect(commits()).toBe(true);
  });

  it('are given up only by an entry that the other city has', () => {
    const { setRule, commits, cutCity } = twoCities();
    setRule(true);
    cutCity(true);
    setRule(false);
    expect(commits()).toBe(false);
    cutCity(false);
    expect(commits()).toBe(true);
    cutCity(true);
    expect(commits()).toBe(true);
  });

  it('go on with a learner in the other city, which even a new leader may add, but no voter', () => {
    const { cluster, setRule, commits, cutCity } = twoCities();
    setRule(true);
    cutCity(true);
    cluster.node(1).raft.resign();
    cluster.elect(1);
    expect(commits()).toBe(false);
    expect(cluster.change([1, 2, 3, 4])).toEqual({ refused: 'change_in_flight' });
    cluster.change(VOTERS, [4]);
    expect(commits()).toBe(true);
  });

  it('outlast other changes of members', () => {
    const { cluster, setRule } = twoCities();
    setRule(true);
    cluster.change([1, 3], [2]);
    expect(cluster.status(3).membership).toMatchObject({ voters: [1, 3], inTwoCities: true });
  });

  it('never depend on members of one city, and on one of unknown city only with all others', () => {
    const reached = (id: number) => [9, 8, 5][id - 1]!;
    expect(reachedInTwoCities(VOTERS, reached, () => 0)).toBe(0);
    expect(reachedInTwoCities(VOTERS, reached, (id) => (id === 2 ? UNKNOWN_ZONE : 0))).toBe(5);
  });

  it('are written in a format of their own', () => {
    const membership = { ...votersOnly(VOTERS), inTwoCities: true } as const;
    expect(encodeMembership(membership)[0]).toBe(3);
    expect(decodeMembership(encodeMembership(membership))).toEqual(membership);
  });
});

describe('a peer that no commit waits for', () => {
  /** The acks of `slow` come late, and entry a is committed. The result lists what it is sent. */
  function outpaced(slow: number) {
    const { cluster } = twoCities();
    const sent: number[] = [];
    cluster.tick(12);
    cluster.hold = ({ from, type }) => from === slow && type === 'appendReply';
    const propose = (...texts: string[]) => {
      for (const text of texts) {
        cluster.propose(1, text);
        cluster.settle();
      }
    };
    propose('a');
    cluster.onMessage = (message) => {
      if (message.type === 'append' && message.to === slow && message.entries.length > 0)
        sent.push(message.entries.length);
    };
    return { cluster, propose, sent };
  }

  it('C147 gets the accumulated entries every second tick, if it is in another city', () => {
    const { cluster, propose, sent } = outpaced(3);
    propose('b', 'c');
    cluster.tick();
    propose('d');
    expect(sent).toEqual([]);
    cluster.tick();
    expect(sent).toEqual([4]);
  });

  it('C147 gets each entry at once in the city of the leader', () => {
    const { propose, sent } = outpaced(2);
    propose('b', 'c');
    expect(sent).toEqual([1, 1]);
  });

  it('C147 gets each entry at once from when it is needed', () => {
    const { cluster, propose, sent } = outpaced(3);
    cluster.drop = ({ to }) => to === 2;
    propose('b');
    cluster.hold = () => false;
    cluster.network.push(...cluster.held.splice(0));
    cluster.tick(12);
    expect(sent).toEqual([2]);
    propose('c', 'd');
    expect(sent).toEqual([2, 1, 1]);
    expect(cluster.node(1).raft.commit).toBe(cluster.status(1).lastIndex);
  });

  it.each([
    ['gathers for it, however quickly it answers', false, []],
    ['gathers nothing if commits must reach two cities', true, [1, 1]],
  ])('C147 a leader whose city keeps up %s', (_, inTwoCities, expected) => {
    const { cluster, setRule } = twoCities();
    setRule(inTwoCities);
    cluster.tick(12);
    const sent: number[] = [];
    cluster.onMessage = (message) => {
      if (message.type === 'append' && message.to === 3 && message.entries.length > 0)
        sent.push(message.entries.length);
    };
    for (const text of ['a', 'b']) {
      cluster.propose(1, text);
      cluster.settle();
    }
    expect(sent).toEqual(expected);
    expect(cluster.node(1).raft.commit).toBe(cluster.status(1).lastIndex);
  });
});

describe('a joint change that its leader holds', () => {
  function held() {
    const cluster = new Cluster({ size: 4, voters: VOTERS });
    cluster.elect(1);
    cluster.change(VOTERS, [4]);
    cluster.node(1).raft.holdJoint(true);
    cluster.change([2, 3, 4]);
    cluster.tick(20);
    expect([cluster.leader(), isJoint(cluster.status(1).membership)]).toEqual([1, true]);
    return cluster;
  }

  it('is ended by the new voter that takes the lead', () => {
    const cluster = held();
    cluster.node(1).raft.transferLeadership(4);
    cluster.settle();
    expect([cluster.leader(), cluster.status(4).membership]).toEqual([4, votersOnly([2, 3, 4])]);
  });

  it('ends when the leader lets go', () => {
    const cluster = held();
    cluster.node(1).raft.holdJoint(false);
    cluster.settle();
    expect(cluster.status(4).membership).toEqual(votersOnly([2, 3, 4]));
  });
});

describe('a waiver', () => {
  it('lets a leader that has committed nothing go on in one city, once for each number', () => {
    const { cluster, setRule, commits, cutCity } = twoCities();
    const { raft } = cluster.node(1);
    setRule(true);
    cutCity(true);
    raft.resign();
    cluster.elect(1);
    expect(commits()).toBe(false);
    raft.waive(5);
    expect(commits()).toBe(true);
    setRule(true);
    expect(raft.waive(5)).toMatchObject({ refused: 'membership_invalid' });
    expect(commits()).toBe(false);
    raft.waive(6);
    expect(commits()).toBe(true);
  });

  it('follows a joint change that waits, and outlasts it', () => {
    const { cluster, setRule, commits } = twoCities();
    const { raft } = cluster.node(1);
    setRule(true);
    cluster.drop = ({ to }) => to >= 3;
    cluster.change([1, 2, 4]);
    expect([commits(), isJoint(raft.membership)]).toEqual([false, true]);
    raft.waive(1);
    expect(commits()).toBe(true);
    cluster.change([1, 2], [4]);
    const expected = { ...votersOnly([1, 2]), learners: [4], waiver: 1, isWaived: true };
    expect(cluster.status(2).membership).toEqual(expected);
  });

  it('is ruled out by a change that names its number, which itself needs both cities', () => {
    const { cluster, setRule, commits, cutCity } = twoCities();
    const { raft } = cluster.node(1);
    setRule(true);
    cutCity(true);
    raft.changeMembership({ voters: VOTERS, learners: [], inTwoCities: false, waiver: 7 });
    expect(raft.waive(7)).toMatchObject({ refused: 'membership_invalid' });
    expect(commits()).toBe(false);
  });

  it.each([{}, { inTwoCities: true }, { isWaived: true }] as const)('is stored with %j', (rule) => {
    const membership = { ...votersOnly(VOTERS), follows: 9, waiver: 2 ** 40 + 3, ...rule };
    expect(decodeMembership(encodeMembership(membership))).toEqual(membership);
  });
});
