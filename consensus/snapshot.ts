/**
 * Snapshots, for a peer whose next entry is compacted. This library handles only their metadata:
 * the caller transfers the data, and steps the message at the receiver once all of it has arrived.
 */
import { commitTo, progressOf, type RaftCore, trace } from './core.ts';
import { isMember } from './membership.ts';
import type { Progress } from './progress.ts';
import { switchMembership } from './reconfigure.ts';
import { ackAppend } from './replication.ts';
import type { Membership, ServerId, Snapshot } from './types.ts';

/**
 * Offers a peer the latest snapshot, unless the peer has been silent. It is sent no entries until
 * that has ended.
 */
export function sendSnapshot(core: RaftCore, progress: Progress): void {
  if (!progress.recentlyActive) return;
  const meta = core.log.snapshot();
  // The receiver would ignore a snapshot that doesn't list it as a member. A later one will.
  if (meta === null || !mayTake(meta.membership, progress.id)) return;
  const { self, term } = core;
  if (progress.state !== 'snapshot')
    trace(core, { kind: 'needsSnapshot', self, term, peer: progress.id });
  progress.becomeSnapshot(meta.index, core.ticks);
  core.sendNow.push({
    type: 'snapshot',
    from: self,
    to: progress.id,
    term,
    index: meta.index,
    logTerm: meta.term,
    membership: meta.membership,
  });
}

/**
 * Whether the server may install a snapshot with this membership. It must be a member, except under
 * the two-city commit rule: there the entry that adds a learner may need that learner's ack, so no
 * snapshot could ever list it.
 */
function mayTake(membership: Membership, server: ServerId): boolean {
  return isMember(membership, server) || membership.inTwoCities === true;
}

/**
 * Offers the snapshot again to a live peer after `voteRefusalTicks`, because the message may be
 * lost or the snapshot gone by now.
 */
export function resendSnapshot(core: RaftCore, progress: Progress): void {
  if (core.ticks - progress.snapshotTick >= core.config.voteRefusalTicks)
    sendSnapshot(core, progress);
}

/**
 * Resumes probing a peer once its snapshot has arrived (`ok`) or failed. The peer stays paused
 * until its next reply, so a failure is not retried at once.
 */
export function snapshotEnded(core: RaftCore, peer: ServerId, ok: boolean): void {
  const progress = core.role === 'leader' ? progressOf(core, peer) : undefined;
  if (progress?.state !== 'snapshot') return;
  progress.becomeProbe(ok ? progress.snapshotIndex + 1 : progress.match + 1);
  progress.paused = true;
}

/**
 * Whether the snapshot would replace this replica's state, so that the caller must fetch its data
 * before stepping the message. False if it is stale, unusable, or already covered by the log.
 */
export function wantsSnapshot(
  core: RaftCore,
  { term, index, logTerm, membership }: Snapshot,
): boolean {
  const { log } = core;
  if (term < core.term || index <= log.commit) return false;
  return mayTake(membership, core.self) && !log.matches(index, logTerm);
}

/** Handles a snapshot at a follower. `Raft.step` has ensured that the sender leads this term. */
export function handleSnapshot(core: RaftCore, message: Snapshot): void {
  const { log } = core;
  const { index, logTerm, membership } = message;
  if (index <= log.commit) {
    // The snapshot is no newer than the committed state, which never goes back.
    ackAppend(core, message.from, log.commit);
    return;
  }
  if (!mayTake(membership, core.self)) return;
  if (log.matches(index, logTerm)) {
    // The log already covers the snapshot, so there is nothing to replace.
    commitTo(core, index);
    ackAppend(core, message.from, index);
    return;
  }
  const meta = { index, term: logTerm, membership };
  log.restore(meta);
  core.snapshot = meta;
  trace(core, { kind: 'restore', self: core.self, term: core.term, index });
  switchMembership(core);
  ackAppend(core, message.from, index);
}
