/** Transitions between the four roles: follower, pre-candidate, candidate and leader. */
import { drawCandidacyTicks, type RaftCore, trace } from './core.ts';
import { invariant } from './invariant.ts';
import { dropForwardedReads, dropLeaderReads } from './reads.ts';
import { firstProgress } from './reconfigure.ts';
import { appendOwn, broadcastAppend } from './replication.ts';
import { EntryKind, type ServerId } from './types.ts';

const NO_BYTES = new Uint8Array(0);

/**
 * Becomes a follower of `leader` in `term`, or of nobody if `leader` is 0. The log stays as it is,
 * because only a conflicting append may truncate it.
 */
export function becomeFollower(core: RaftCore, term: number, leader: ServerId): void {
  invariant(term >= core.term, 'the term went backwards');
  leaveRole(core);
  if (term !== core.term) {
    core.term = term;
    core.vote = 0;
    core.matched = 0;
  }
  core.role = 'follower';
  core.leader = leader;
  traceRole(core);
}

/** Becomes a pre-candidate, which keeps its term and vote, so that it disrupts nobody. */
export function becomePreCandidate(core: RaftCore): void {
  invariant(core.role !== 'leader', 'a leader became pre-candidate');
  leaveRole(core);
  core.role = 'preCandidate';
  core.leader = 0;
  traceRole(core);
}

/**
 * Becomes a candidate in the next term, and votes for itself. That vote counts once it is durable.
 */
export function becomeCandidate(core: RaftCore): void {
  invariant(core.role !== 'leader', 'a leader became candidate');
  leaveRole(core);
  core.term++;
  core.vote = core.self;
  core.matched = 0;
  core.role = 'candidate';
  core.leader = 0;
  core.preVoteAttempts = 0;
  traceRole(core);
}

/**
 * Becomes leader and appends an empty entry, because older entries can't be committed without one
 * of the leader's own term.
 */
export function becomeLeader(core: RaftCore): void {
  invariant(core.role === 'candidate', 'a non-candidate became leader');
  leaveRole(core);
  core.role = 'leader';
  core.leader = core.self;
  core.preVoteAttempts = 0;
  const { log } = core;
  core.progress = firstProgress(core);
  core.quorumElapsed = 0;
  core.uncommittedBytes = 0;
  core.termStart = log.lastIndex() + 1;
  core.cityDueIndex = core.termStart;
  core.cityKeepsUp = false;
  traceRole(core);
  appendOwn(core, EntryKind.empty, NO_BYTES);
  broadcastAppend(core);
}

/**
 * Records a message from this term's leader: becomes its follower if need be, and resets the
 * election timer.
 */
export function hearLeader(core: RaftCore, leader: ServerId): void {
  invariant(core.role !== 'leader', `two leaders in term ${core.term}: ${core.self} and ${leader}`);
  if (core.role !== 'follower' || core.leader !== leader) {
    invariant(
      core.leader === 0 || core.leader === leader,
      `two leaders in term ${core.term}: ${core.leader} and ${leader}`,
    );
    becomeFollower(core, core.term, leader);
  }
  core.candidacyElapsed = 0;
  core.leaderElapsed = 0;
  core.preVoteAttempts = 0;
}

/**
 * Makes a follower of `leader` forget it, because its process is known to be dead. Term, vote and
 * timers stay.
 */
export function forgetLeader(core: RaftCore, leader: ServerId): void {
  if (core.role !== 'follower' || leader === 0 || core.leader !== leader) return;
  dropForwardedReads(core);
  core.leader = 0;
  traceRole(core);
}

function leaveRole(core: RaftCore): void {
  dropLeaderReads(core);
  dropForwardedReads(core);
  core.votes.clear();
  core.progress = [];
  core.transferee = 0;
  core.holdsJoint = false;
  core.candidacyElapsed = 0;
  core.leaderElapsed = 0;
  core.candidacyTicks = drawCandidacyTicks(core.config);
}

function traceRole(core: RaftCore): void {
  trace(core, {
    kind: 'role',
    self: core.self,
    role: core.role,
    term: core.term,
    leader: core.leader,
  });
}
