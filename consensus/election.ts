/**
 * Leader election with pre-vote and CheckQuorum, as in the Raft thesis (3.4, 3.6.1, 4.2.3, 9.6).
 */
import { isPromotable, isVoter, progressOf, type RaftCore, trace } from './core.ts';
import { isUpToDate } from './log.ts';
import { votersOf } from './membership.ts';
import { isQuorum, voteOutcome } from './quorum.ts';
import { coversLostLog } from './recover.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts';
import type { PreVote, PreVoteReply, ServerId, Vote, VoteReply } from './types.ts';

/**
 * Starts a pre-vote: asks the voters whether this replica would win, without incrementing the term,
 * so that it can't disrupt a healthy leader.
 */
export function preCampaign(core: RaftCore): void {
  if (core.role === 'leader' || !isPromotable(core)) return;
  becomePreCandidate(core);
  core.candidacyTicks = retryTicks(core);
  core.preVoteAttempts++;
  const { self, log } = core;
  const term = core.term + 1;
  for (const to of votersOf(core.log.membership)) {
    if (to === self)
      core.sendAfterDurable.push({ type: 'preVoteReply', from: self, to, term, granted: true });
    else {
      const lastIndex = log.lastIndex();
      core.sendNow.push({
        type: 'preVote',
        from: self,
        to,
        term,
        lastIndex,
        lastTerm: log.term(lastIndex),
      });
    }
  }
}

/**
 * Starts an election in the next term. `forced` makes voters grant it although they hear a leader.
 *
 * Unlike in etcd, the vote requests are sent only after the disk write, because they may advertise
 * entries that are not durable yet. A candidate that crashed and lost those entries, along with the
 * new term, could otherwise collect the votes later with a shorter log.
 */
export function campaign(core: RaftCore, forced: boolean): void {
  if (core.role === 'leader' || !isPromotable(core)) return;
  becomeCandidate(core);
  const { self, term, log } = core;
  trace(core, { kind: 'vote', self, term, candidate: self });
  for (const to of votersOf(core.log.membership)) {
    if (to === self)
      core.sendAfterDurable.push({ type: 'voteReply', from: self, to, term, granted: true });
    else {
      const lastIndex = log.lastIndex();
      const lastTerm = log.term(lastIndex);
      core.sendAfterDurable.push({
        type: 'vote',
        from: self,
        to,
        term,
        lastIndex,
        lastTerm,
        forced,
      });
    }
  }
}

/**
 * Returns the ticks until a pre-vote is retried: an exponential backoff with jitter, from about one
 * round trip between regions up to the election timeout.
 */
function retryTicks(core: RaftCore): number {
  const { preVoteRetryTicks, candidacyTicksMax, random } = core.config;
  const base = preVoteRetryTicks * 2 ** Math.min(core.preVoteAttempts, 10);
  const jitter = random() % (Math.floor(preVoteRetryTicks / 2) + 1);
  return Math.min(base + jitter, candidacyTicksMax);
}

/**
 * Whether to ignore a vote or pre-vote request because a leader was heard recently (leader
 * stickiness), so that a partitioned server can't depose it. Forced votes, and requests from that
 * leader itself, are not ignored.
 */
export function refusesCampaigns(core: RaftCore, message: PreVote | Vote): boolean {
  if (message.type === 'vote' && message.forced) return false;
  if (core.leader === message.from) return false;
  return hearsLeader(core);
}

export function hearsLeader(core: RaftCore): boolean {
  if (core.leader === 0) return false;
  return core.role === 'leader' || core.leaderElapsed < core.config.voteRefusalTicks;
}

/**
 * Grants or refuses a vote or pre-vote. `Raft.step` has compared the terms: a vote is for this
 * replica's term, and a pre-vote may be for a later one.
 */
export function handleVoteRequest(core: RaftCore, message: PreVote | Vote): void {
  const { log } = core;
  const free = core.vote === message.from || (core.vote === 0 && core.leader === 0);
  const ahead = message.type === 'preVote' && message.term > core.term;
  const lastIndex = log.lastIndex();
  const granted =
    (free || ahead) &&
    isUpToDate(message.lastTerm, message.lastIndex, log.term(lastIndex), lastIndex) &&
    coversLostLog(core, message);
  // A pre-candidate recognizes a grant by the term that it asked about, and learns from a refusal
  // that it is behind.
  const term = granted ? message.term : core.term;
  const { self } = core;
  const to = message.from;
  if (message.type === 'preVote') {
    // A pre-vote promises nothing, but its reply still waits for the disk: a server that cannot
    // write could not vote either.
    core.sendAfterDurable.push({ type: 'preVoteReply', from: self, to, term, granted });
    return;
  }
  if (granted) {
    if (core.vote !== to) trace(core, { kind: 'vote', self, term, candidate: to });
    core.vote = to;
    core.candidacyElapsed = 0;
  } else if (core.role === 'candidate') resolveSplitVote(core, message);
  core.sendAfterDurable.push({ type: 'voteReply', from: self, to, term, granted });
}

/**
 * Resolves a split vote between two candidates of one term, which would otherwise cost a whole
 * election timeout. The one with the better log, or else the lower id, retries soon, and the other
 * waits.
 */
function resolveSplitVote(core: RaftCore, { from, lastTerm, lastIndex }: Vote): void {
  const ownIndex = core.log.lastIndex();
  const ownTerm = core.log.term(ownIndex);
  const isEqual = lastTerm === ownTerm && lastIndex === ownIndex;
  const isBetter = isEqual ? core.self < from : isUpToDate(ownTerm, ownIndex, lastTerm, lastIndex);
  if (!isBetter) return;
  core.candidacyTicks = Math.min(core.candidacyTicks, core.candidacyElapsed + retryTicks(core));
}

/** Counts a reply to the current election or pre-vote, and ignores late replies to earlier ones. */
export function handleVoteReply(core: RaftCore, message: PreVoteReply | VoteReply): void {
  const pre = message.type === 'preVoteReply';
  if (core.role !== (pre ? 'preCandidate' : 'candidate')) return;
  if (message.term !== (pre && message.granted ? core.term + 1 : core.term)) return;
  if (!core.votes.has(message.from)) core.votes.set(message.from, message.granted);
  const outcome = voteOutcome(core.voterSets, (id) => core.votes.get(id));
  if (outcome === 'won') {
    if (pre) campaign(core, false);
    else becomeLeader(core);
  } else if (outcome === 'lost') {
    const { candidacyTicks } = core;
    becomeFollower(core, core.term, 0);
    // A refused pre-candidate retries soon, not after a whole election timeout.
    if (pre) core.candidacyTicks = candidacyTicks;
  }
}

/**
 * CheckQuorum: the leader steps down unless it has heard from a quorum since the last check. The
 * interval equals the time for which followers refuse votes, so a partitioned leader is soon gone.
 *
 * Voters that still hear this leader would refuse all candidates, so it sends TimeoutNow to one of
 * the voters that it does not hear.
 */
export function checkQuorum(core: RaftCore): void {
  const active = hearsQuorum(core);
  const successor = active ? 0 : bestUnheard(core);
  for (const progress of core.progress) progress.recentlyActive = false;
  if (active) return;
  becomeFollower(core, core.term, 0);
  const { self, term } = core;
  if (successor !== 0) core.sendNow.push({ type: 'timeoutNow', from: self, to: successor, term });
}

export function hearsQuorum(core: RaftCore): boolean {
  return isQuorum(
    core.voterSets,
    (id) => id === core.self || progressOf(core, id)?.recentlyActive === true,
  );
}

/**
 * Returns the voter with the longest log among those that this leader doesn't hear, or 0. The
 * voters that it hears may be partitioned along with it.
 */
function bestUnheard(core: RaftCore): ServerId {
  let best = 0;
  let match = -1;
  for (const progress of core.progress) {
    const { id } = progress;
    if (id === core.self || progress.recentlyActive || !isVoter(core, id)) continue;
    if (progress.match > match) [best, match] = [id, progress.match];
  }
  return best;
}
