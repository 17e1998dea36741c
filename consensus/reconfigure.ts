/**
 * Membership changes, as in the Raft thesis (chapter 4). A change takes effect at each replica as
 * soon as its entry is appended, committed or not, and is rolled back if the entry is truncated.
 *
 * At most one change is in flight, and none starts before the leader has committed in its own term,
 * or two majorities could be disjoint. Once a joint membership is committed, the leader (or its
 * successor) ends it with another entry.
 */
import { isVoter, ownTermCommitted, progressOf, type RaftCore, trace } from './core.ts';
import { invariant } from './invariant.ts';
import {
  changeTo,
  encodeMembership,
  isJoint,
  leaveJoint,
  type MembershipTarget,
  membersOf,
  voterSetsOf,
  waived,
} from './membership.ts';
import { Inflights, Progress } from './progress.ts';
import { appendOwn, broadcastAppend } from './replication.ts';
import { becomeFollower } from './roles.ts';
import { EntryKind, type Membership, type RaftRefusal, type ServerId } from './types.ts';

/**
 * Appends a membership change at the leader, and returns its index and term. A change that can't
 * start now is refused rather than queued, because the caller knows best whether it still wants it.
 */
export function changeMembership(
  core: RaftCore,
  target: MembershipTarget,
): { index: number; term: number } | RaftRefusal {
  if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
  if (!isVoter(core, core.self)) return { refused: 'removed' };
  if (core.transferee !== 0) return { refused: 'transferring' };
  const { log } = core;
  const isSettled = ownTermCommitted(core) && log.membershipIndex <= log.commit;
  if (isJoint(log.membership) || !(isSettled || bringsSecondCity(log.membership, target)))
    return { refused: 'change_in_flight' };
  const change = changeTo(log.membership, target);
  if ('invalid' in change) return { refused: 'membership_invalid', reason: change.invalid };
  const index = appendMembership(core, change.membership);
  return { index, term: core.term };
}

/**
 * Suspends the two-city commit rule, by a membership entry that itself commits in one city. It
 * changes no majority, so it may follow a change in flight, and the leader need not have committed
 * in its term.
 */
export function waive(
  core: RaftCore,
  waiver: number,
): { index: number; term: number } | RaftRefusal {
  if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
  if (core.transferee !== 0) return { refused: 'transferring' };
  const change = waived(core.log.membership, waiver);
  if ('invalid' in change) return { refused: 'membership_invalid', reason: change.invalid };
  return { index: appendMembership(core, change.membership), term: core.term };
}

/**
 * Whether the change adds a learner to a group with the two-city commit rule, and keeps the voters.
 * That is allowed at any time: it changes no majority, and a group that has lost its second city
 * commits nothing until a learner there has caught up.
 */
function bringsSecondCity(
  { voters, learners, inTwoCities }: Membership,
  target: MembershipTarget,
): boolean {
  return (
    inTwoCities === true &&
    target.inTwoCities !== false &&
    target.voters.length === voters.length &&
    target.voters.every((id) => voters.includes(id)) &&
    target.learners.some((id) => !learners.includes(id))
  );
}

function appendMembership(core: RaftCore, membership: Membership): number {
  const index = appendOwn(core, EntryKind.membership, encodeMembership(membership));
  switchMembership(core);
  broadcastAppend(core);
  return index;
}

/**
 * Puts the log's latest membership into effect, after an append, a truncation or a snapshot may
 * have changed it.
 */
export function switchMembership(core: RaftCore): void {
  const { membership } = core.log;
  core.voterSets = voterSetsOf(membership);
  trace(core, {
    kind: 'membership',
    self: core.self,
    term: core.term,
    index: core.log.membershipIndex,
    membership,
  });
  if (core.role !== 'leader') return;
  core.progress = progressFor(core);
  // A transferee that is no longer a voter can't take over.
  if (core.transferee !== 0 && !isVoter(core, core.transferee)) core.transferee = 0;
}

/**
 * Returns the leader's progress list after a membership change. A removed peer stays until it can
 * know of its removal, or it would campaign for ever. A new peer counts as recently active, so that
 * adding it can't fail CheckQuorum.
 */
function progressFor(core: RaftCore): Progress[] {
  const { log } = core;
  const members = membersOf(log.membership);
  const ids = new Set<ServerId>([...members, ...core.progress.map(({ id }) => id)]);
  return [...ids]
    .sort((a, b) => a - b)
    .map((id) => {
      const progress = progressOf(core, id) ?? newProgress(core, id, log.lastIndex());
      if (progressOf(core, id) === undefined) progress.recentlyActive = true;
      progress.leaving = members.includes(id) ? 0 : progress.leaving || log.membershipIndex;
      // A peer that was added again may be removed again later.
      if (progress.leaving === 0) progress.leavingChecked = false;
      return progress;
    });
}

/** Returns a new leader's progress list, which assumes that each member's log equals its own. */
export function firstProgress(core: RaftCore): Progress[] {
  const { log } = core;
  return membersOf(log.membership).map((id) => newProgress(core, id, log.lastIndex() + 1));
}

function newProgress({ config }: RaftCore, id: ServerId, next: number): Progress {
  const inflights = new Inflights(config.maxInflightAppends, config.maxInflightBytes);
  return new Progress(id, next, inflights);
}

/**
 * Forgets peers whose removal is committed, once they have that entry or have had a whole
 * CheckQuorum interval to get it.
 */
export function dropLeavers(core: RaftCore): void {
  core.progress = core.progress.filter((progress) => {
    const { id, leaving, match } = progress;
    if (leaving === 0 || id === core.self || core.log.commit < leaving) return true;
    if (match >= leaving || progress.leavingChecked) return false;
    progress.leavingChecked = true;
    return true;
  });
}

/**
 * Completes a committed membership change at the leader: leaves a joint membership, or steps down
 * if the leader was removed.
 */
export function settleMembership(core: RaftCore): void {
  const { log } = core;
  if (core.role !== 'leader' || !ownTermCommitted(core) || log.membershipIndex > log.commit) return;
  if (isJoint(log.membership)) {
    if (core.holdsJoint) return;
    const change = leaveJoint(log.membership);
    invariant('membership' in change, 'leaving a joint membership was refused');
    appendMembership(core, change.membership);
  } else if (!isVoter(core, core.self)) {
    stepDownRemoved(core);
  }
}

/**
 * Steps down after this leader's removal is committed. The voter with the longest log is sent
 * TimeoutNow, if it has all committed entries.
 */
function stepDownRemoved(core: RaftCore): void {
  const { self, term, log } = core;
  // Send the commit index to the followers first.
  broadcastAppend(core);
  let successor: Progress | undefined;
  for (const progress of core.progress) {
    if (isVoter(core, progress.id) && progress.match > (successor?.match ?? -1))
      successor = progress;
  }
  if (successor !== undefined && successor.match >= log.commit)
    core.sendNow.push({ type: 'timeoutNow', from: self, to: successor.id, term });
  becomeFollower(core, term, 0);
}
