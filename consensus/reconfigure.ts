/**
 * Membership changes, as in Raft's thesis (chapter 4). At each replica a change counts from its
 * append on, committed or not, and is taken back if its entry is truncated. So every replica counts
 * by the membership that its own log holds.
 *
 * One change at most is under way, and none before the leader has committed in its own term, or two
 * majorities could miss each other. Once a joint membership is committed, the leader ends it by
 * another entry, which a new leader does too.
 */
import { type Core, isVoter, ownTermCommitted, progressOf, trace } from './core.ts';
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
import { EntryKind, type Membership, type Refusal, type ServerId } from './types.ts';

/**
 * A change that can't begin now is refused rather than queued, for the caller knows best whether it
 * still wants it.
 */
export function changeMembership(
  core: Core,
  target: MembershipTarget,
): { index: number; term: number } | Refusal {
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
 * Gives up the rule of two cities by an entry that needs no second city. No majority changes by it, so
 * it may follow any change that is under way, and a leader need not have committed in its term.
 */
export function waive(core: Core, waiver: number): { index: number; term: number } | Refusal {
  if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
  if (core.transferee !== 0) return { refused: 'transferring' };
  const change = waived(core.log.membership, waiver);
  if ('invalid' in change) return { refused: 'membership_invalid', reason: change.invalid };
  return { index: appendMembership(core, change.membership), term: core.term };
}

/**
 * A group that has lost its members in the second city commits nothing until a learner there is level.
 * Such a learner may be added at any time, since no majority changes by it.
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

function appendMembership(core: Core, membership: Membership): number {
  const index = appendOwn(core, EntryKind.membership, encodeMembership(membership));
  switchMembership(core);
  broadcastAppend(core);
  return index;
}

/** The log's last membership may have changed by an append, a truncation or a snapshot. */
export function switchMembership(core: Core): void {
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
  // A transferee that is no voter any more can't take over.
  if (core.transferee !== 0 && !isVoter(core, core.transferee)) core.transferee = 0;
}

/**
 * A removed peer gets entries until it can know of its removal, or it would campaign for ever. A
 * new one counts as heard from, so that adding it costs no leadership.
 */
function progressFor(core: Core): Progress[] {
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

/** A new leader assumes that each log equals its own. */
export function firstProgress(core: Core): Progress[] {
  const { log } = core;
  return membersOf(log.membership).map((id) => newProgress(core, id, log.lastIndex() + 1));
}

function newProgress({ config }: Core, id: ServerId, next: number): Progress {
  const inflights = new Inflights(config.maxInflightAppends, config.maxInflightBytes);
  return new Progress(id, next, inflights);
}

/**
 * At each check of the quorum the leader forgets removed peers that hold their removal, or had a
 * whole interval to get it.
 */
export function dropLeavers(core: Core): void {
  core.progress = core.progress.filter((progress) => {
    const { id, leaving, match } = progress;
    if (leaving === 0 || id === core.self || core.log.commit < leaving) return true;
    if (match >= leaving || progress.leavingChecked) return false;
    progress.leavingChecked = true;
    return true;
  });
}

/** The leader acts on a membership once that is committed. */
export function settleMembership(core: Core): void {
  const { log } = core;
  if (core.role !== 'leader' || !ownTermCommitted(core) || log.membershipIndex > log.commit) return;
  if (isJoint(log.membership)) {
    if (core.holdsJoint) return;
    const change = leaveJoint(log.membership);
    invariant('membership' in change, 'a joint membership can be left');
    appendMembership(core, change.membership);
  } else if (!isVoter(core, core.self)) {
    stepDownRemoved(core);
  }
}

/**
 * Once the removal of this leader is committed, it tells the voter with the longest log to
 * campaign, and steps down.
 */
function stepDownRemoved(core: Core): void {
  const { self, term, log } = core;
  // This tells the others of the commit.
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
