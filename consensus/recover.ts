/**
 * A replica recovers when its disk has lost entries that it may have acknowledged. It keeps what
 * lies before the loss, and is whole again once its log durably holds all that any leader could
 * count on.
 *
 * The goal is the last index of this term's leader, which the replica asks for. No ack that it ever
 * gave to this leader goes beyond that. An ack to a leader of an earlier term counts only for
 * entries that this term's leader holds too: those who elected it have acknowledged them, or are
 * recovering as well and take their loss into account. All this rests on term and vote never being
 * lost together with entries, which the log keeps apart.
 *
 * A recovering replica votes for logs that reach both its own end and `held`, the last place that
 * its log can have reached before the loss. Think of a twin that has lost nothing, and is silent
 * where this replica is. Appends cut both logs to the same entries, so the twin's log never ends
 * beyond the greater of the two. The twin would give each of these votes too, in the same term, so
 * that all that Raft's votes guarantee still holds: in joint changes, for two zones, and for the
 * goal above. A `held` that is too high costs a vote, nothing else.
 *
 * The replica may campaign once its log reaches `held`, and must, for the leader that sent it the
 * newest entry may have lost that. Where the lost log was counted for a commit, it went at least to
 * an entry of the leader that committed. So a log that reaches `held` is that leader's up to there,
 * or that of a later one, which has all that was committed.
 *
 * The replica is whole only once no leader's `match` can rest on the loss any more: in a later
 * term, or with an entry of this term, which lies behind all older ones that its leader could have
 * counted.
 *
 * Nobody votes on dropping a single lost entry. Once every quorum has a voter that never had the
 * entry, these are a majority of an odd number of voters, and elect a leader by plain votes. One
 * case is left in which the group waits: disks are damaged while members change, and the longest
 * whole log lacks votes of a set that others don't know.
 *
 * A replica is in doubt if it can't tell whether the lost entries were ever durable. It recovers
 * like any other, but votes and campaigns by its own log once DOUBT_TIMEOUTS have passed. A power
 * cut can leave all replicas in doubt of an entry that none has, and they must not wait for ever.
 */
import { type Core, hasDoubtExpired, progressOf, reachesHeld, trace } from './core.ts';
import { isUpToDate } from './log.ts';
import { sendAppend } from './replication.ts';
import type { PreVote, Recover, RecoverReply, Vote } from './types.ts';

/** A candidate's log must go as far as this replica's ever did, lost entries included. */
export function reachesWhatWasHeld(core: Core, candidate: PreVote | Vote): boolean {
  const { recovery } = core;
  if (recovery === null || hasDoubtExpired(core)) return true;
  const { held } = recovery;
  const { lastTerm, lastIndex } = candidate;
  return held !== null && isUpToDate(lastTerm, lastIndex, held.term, held.index);
}

/**
 * A recovering replica asks at each heartbeat until the leader of this term has answered. It also
 * asks whenever an append does not fit, for one of its acks from before the loss may have come
 * after the leader was told.
 */
export function askToRecover(core: Core): void {
  const { recovery, self, term, leader } = core;
  if (recovery === null) return;
  const { context } = recovery;
  const index = core.log.durableIndex;
  core.sendNow.push({ type: 'recover', from: self, to: leader, term, context, index });
}

/** Only here `match` falls, as the peer holds less than it once acknowledged. */
export function handleRecover(core: Core, message: Recover): void {
  const progress = core.role === 'leader' ? progressOf(core, message.from) : undefined;
  if (progress === undefined) return;
  const { self, term, log } = core;
  progress.recentlyActive = true;
  progress.setBack(message.index);
  const { from: to, context } = message;
  core.sendNow.push({
    type: 'recoverReply',
    from: self,
    to,
    term,
    context,
    index: log.lastIndex(),
  });
  sendAppend(core, progress, true);
}

export function handleRecoverReply(core: Core, message: RecoverReply): void {
  const { recovery } = core;
  if (recovery === null || message.context !== recovery.context || message.from !== core.leader)
    return;
  // The first answer of a term is enough, and a later one would only move the goal.
  if (recovery.term === core.term) return;
  recovery.term = core.term;
  recovery.index = message.index;
  endRecovery(core);
}

export function endRecovery(core: Core): void {
  if (core.recovery === null || !(reachesGoal(core) || reachesAll(core))) return;
  core.recovery = null;
  core.recovered = true;
  const index = core.log.durableIndex;
  trace(core, { kind: 'recovered', self: core.self, term: core.term, index });
}

/** This replica holds the leader's log up to the index that the leader has named. */
function reachesGoal({ recovery, term, matched, log }: Core): boolean {
  if (recovery?.term !== term) return false;
  return matched >= recovery.index && log.durableIndex >= recovery.index;
}

function reachesAll({ recovery, term, log }: Core): boolean {
  if (recovery === null || log.restoring) return false;
  const { durableIndex } = log;
  const isFresh = term > recovery.startTerm || log.term(durableIndex) === term;
  return isFresh && reachesHeld(recovery, log, durableIndex);
}
