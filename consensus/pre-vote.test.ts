import { describe, expect, it } from 'vitest';
import { Cluster } from './testing/cluster.ts';
import { inRole, only, preVote, preVoteReply, ROLES, solo } from './testing/solo.ts';

describe('pre-votes', () => {
  it.each(ROLES)('C32 a %s that grants or sees a pre-vote keeps term, vote and timer', (role) => {
    const node = inRole(role);
    const before = node.status();
    const { vote: voted } = node.disk.hard;
    node.raft.step(preVote(3, 9, 9, 9));
    node.settle();
    expect(node.status()).toEqual(before);
    expect(node.disk.hard).toMatchObject({ term: 2, vote: voted });
  });

  it('C32 a pre-candidate keeps its term and vote', () => {
    const node = solo({ term: 3, vote: 2 });
    node.raft.campaign();
    node.settle();
    expect(node.disk.hard).toEqual({ term: 3, vote: 2, commit: 0 });
  });

  it('C32 granting does not put off the own campaign', () => {
    const node = solo();
    for (let i = 0; i < 80 && node.status().role === 'follower'; i++) {
      node.raft.step(preVote(2, 1, 0, 0));
      node.raft.tick();
    }
    expect(node.status().role).toBe('preCandidate');
  });

  it('C33 a grant echoes the requested term, a refusal carries the term of the voter', () => {
    const node = solo({ log: [4], term: 4 });
    node.raft.step(preVote(2, 9, 4, 1));
    node.raft.step(preVote(3, 9, 3, 8));
    expect(only(node.flush(), 'preVoteReply')).toMatchObject([
      { to: 2, term: 9, granted: true },
      { to: 3, term: 4, granted: false },
    ]);
  });

  it('C34 C35 a partitioned replica that is behind disrupts nobody when it returns', () => {
    const c = new Cluster();
    c.elect(1);
    c.isolate(3);
    c.propose(1, 'a');
    c.tick(500);
    expect(c.status(3).role).toBe('preCandidate');
    c.heal();
    c.tick(100);
    expect(c.status(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(c.status(3)).toMatchObject({ role: 'follower', leader: 1, term: 1 });
    expect(c.applied(3)).toEqual(['1:', '1:a']);
  });

  it('C37 late pre-vote replies are no votes', () => {
    const node = inRole('candidate');
    node.raft.step(preVoteReply(2, 2, true));
    node.raft.step(preVoteReply(3, 2, true));
    expect(node.status().role).toBe('candidate');
  });

  it('C38 a refusal with a higher term is adopted', () => {
    const node = inRole('preCandidate');
    node.raft.step(preVoteReply(3, 8, false));
    expect(node.status()).toMatchObject({ role: 'follower', term: 8, leader: 0 });
  });

  it('C39 a pre-vote of a lower term is answered with a refusal that carries the term', () => {
    const node = solo({ term: 5 });
    node.raft.step(preVote(2, 4, 9, 9));
    expect(node.flush()).toMatchObject([{ type: 'preVoteReply', to: 2, term: 5, granted: false }]);
  });

  it('a refused or unanswered pre-vote is asked again after about a round trip, then less often', () => {
    const node = solo({ config: { preVoteRetryTicks: 8 } });
    node.raft.campaign();
    node.flush();
    const gaps: number[] = [];
    for (let i = 0, gap = 0; i < 300; i++) {
      node.raft.tick();
      gap++;
      if (only(node.flush(), 'preVote').length === 0) continue;
      gaps.push(gap);
      gap = 0;
    }
    for (const [i, base] of [8, 16, 32, 64].entries()) {
      expect(gaps[i]).toBeGreaterThanOrEqual(base);
      expect(gaps[i]).toBeLessThanOrEqual(base + 4);
    }
    expect(Math.max(...gaps)).toBeLessThanOrEqual(80);
    const refused = solo({ config: { preVoteRetryTicks: 8 } });
    refused.raft.campaign();
    refused.settle();
    for (const from of [2, 3]) refused.raft.step(preVoteReply(from, 0, false));
    refused.flush();
    for (let i = 0; i < 12; i++) refused.raft.tick();
    expect(only(refused.flush(), 'preVote')).toHaveLength(2);
  });
});
