/**
 * Protocol-aware recovery, for a replica whose disk has lost entries that it may have acknowledged.
 * Plain Raft would be unsafe here: the replica could vote for a candidate that is missing a
 * committed entry. It keeps the log before the loss, and has recovered once its log durably holds
 * everything that any leader could have counted on.
 *
 * The goal. The replica asks the current leader for its last index. No ack that it ever sent to
 * this leader is higher. An ack to a leader of an earlier term matters only for entries that the
 * current leader holds too: its voters have acknowledged them, or are recovering as well and
 * account for their loss. All this depends on term and vote never being lost together with entries,
 * which is why the log stores them separately.
 *
 * Voting. A recovering replica votes only for logs that reach both its own end and `held`, the
 * upper bound of its log before the loss. To see that this is safe, imagine a twin that has lost
 * nothing, and is silent whenever this replica is. Appends truncate both logs to the same entries,
 * so the twin's log never ends beyond the greater of those two positions. The twin would grant each
 * of these votes too, in the same term, so all of Raft's election guarantees still hold: in joint
 * changes, for two zones, and for the goal above. A `held` that is too high only costs a vote.
 *
 * Campaigning. The replica may campaign once its log reaches `held`. It has to be allowed to,
 * because the leader that sent it the newest entry may have lost that entry. If the lost log was
 * counted for a commit, it reached at least an entry of the leader that committed. So a log that
 * reaches `held` equals that leader's up to there, or a later leader's, which has everything that
 * was committed.
 *
 * Reaching `held` also ends the recovery, but only once no leader's `match` can depend on the lost
 * entries: in a later term, or with an entry of the current term, which comes after all older
 * entries that its leader could have counted.
 *
 * There is no protocol for agreeing to drop a single lost entry. Once every quorum has a voter that
 * never had the entry, those voters are a majority of an odd number, and elect a leader by ordinary
 * votes. The group waits in one remaining case: disks are corrupted during a membership change, and
 * the longest intact log needs votes from a set of voters that the others don't know.
 *
 * Unconfirmed log tail. A replica may not know whether the lost entries were ever durable. It
 * recovers like any other, but after UNCONFIRMED_TIMEOUTS it votes and campaigns by the log that it
 * has. A power cut can leave all replicas unsure about an entry that none of them has, and they
 * must not wait for ever.
 */
import {
  hasTailExpired,
  newRecovery,
  progressOf,
  type RaftCore,
  reachesHeld,
  trace,
} from './core.ts';
import { isUpToDate } from './log.ts';
import { sendAppend } from './replication.ts';
import { becomeFollower } from './roles.ts';
import type { LogPosition, PreVote, RecoverReply, RecoverRequest, Vote } from './types.ts';

/**
 * Whether a candidate's log is at least as up to date as this replica's ever was, lost entries
 * included. Always true unless this replica is recovering from such a loss.
 */
export function coversLostLog(core: RaftCore, candidate: PreVote | Vote): boolean {
  const { recovery } = core;
  if (recovery === null || hasTailExpired(core)) return true;
  const { held } = recovery;
  const { lastTerm, lastIndex } = candidate;
  return held !== null && isUpToDate(lastTerm, lastIndex, held.term, held.index);
}

/**
 * Treats the entries up to `held`, which a peer has, as an unconfirmed tail of this replica's log.
 * A candidate that lacks them gives up. It does nothing if the replica is known to have lost entries.
 */
export function suspectLoss(core: RaftCore, held: LogPosition): void {
  const { recovery, log } = core;
  if (recovery !== null && recovery.isUnconfirmed !== true) return;
  const end = { index: log.lastIndex(), term: log.term(log.lastIndex()) };
  const reaches = ({ term, index }: LogPosition): boolean =>
    isUpToDate(term, index, held.term, held.index);
  if (reaches(end) || reaches(recovery?.held ?? end)) return;
  if (core.role !== 'follower') becomeFollower(core, core.term, 0);
  core.recovery = newRecovery({ held, isUnconfirmed: true }, core.config, core.term, core.ticks);
}

/**
 * If this replica has lost entries, reports its durable index to the leader and requests the
 * recovery goal. It is called at each heartbeat until this term's leader has replied, and at each
 * rejected append, because an ack from before the loss may have reached the leader late.
 */
export function askToRecover(core: RaftCore): void {
  const { recovery, self, term, leader } = core;
  if (recovery === null) return;
  const { context } = recovery;
  const index = core.log.durableIndex;
  core.sendNow.push({ type: 'recover', from: self, to: leader, term, context, index });
}

/**
 * Handles a peer's report that it has lost entries: resends from its index, and replies with the
 * leader's last index as the goal. This is the only case in which `match` decreases.
 */
export function handleRecover(core: RaftCore, message: RecoverRequest): void {
  const progress = core.role === 'leader' ? progressOf(core, message.from) : undefined;
  if (progress === undefined) return;
  const { self, term, log } = core;
  progress.recentlyActive = true;
  progress.rewind(message.index);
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

export function handleRecoverReply(core: RaftCore, message: RecoverReply): void {
  const { recovery } = core;
  if (recovery === null || message.context !== recovery.context || message.from !== core.leader)
    return;
  // The first reply of a term is enough, and a later one would only move the goal.
  if (recovery.term === core.term) return;
  recovery.term = core.term;
  recovery.index = message.index;
  endRecovery(core);
}

/**
 * Ends the recovery from lost entries, if the log now durably holds all that a leader could count
 * on.
 */
export function endRecovery(core: RaftCore): void {
  if (core.recovery === null || !(reachesGoal(core) || hasRegainedLog(core))) return;
  core.recovery = null;
  core.recovered = true;
  const index = core.log.durableIndex;
  trace(core, { kind: 'recovered', self: core.self, term: core.term, index });
}

/**
 * Whether this recovering replica durably holds the current leader's log up to the goal that the
 * leader has set.
 */
function reachesGoal({ recovery, term, matched, log }: RaftCore): boolean {
  if (recovery?.term !== term) return false;
  return matched >= recovery.index && log.durableIndex >= recovery.index;
}

/**
 * Whether the durable log reaches its bound from before the loss, and no leader can still count an
 * ack from before the loss.
 */
function hasRegainedLog({ recovery, term, log }: RaftCore): boolean {
  if (recovery === null || log.restoring) return false;
  const { durableIndex } = log;
  const isFresh = term > recovery.startTerm || log.term(durableIndex) === term;
  return isFresh && reachesHeld(recovery, log, durableIndex);
}
