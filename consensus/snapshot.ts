/**
 * A peer whose next entry is compacted gets the state itself. The core sees only the snapshot's
 * mark: the shell moves the data, and steps the message at the receiver once it has all of it.
 */
import { type Core, commitTo, progressOf, trace } from './core.ts';
import { isMember } from './membership.ts';
import type { Progress } from './progress.ts';
import { switchMembership } from './reconfigure.ts';
import { ackAppend } from './replication.ts';
import type { Membership, ServerId, Snapshot } from './types.ts';

/**
 * A silent peer gets no snapshot, for it could not take it. Each peer gets one at a time, and no
 * entries meanwhile.
 */
export function sendSnapshot(core: Core, progress: Progress): void {
  if (!progress.recentlyActive) return;
  const mark = core.log.snapshot();
  // The receiver would ignore a snapshot that doesn't know it as a member. A later one will.
  if (mark === null || !mayTake(mark.membership, progress.id)) return;
  const { self, term } = core;
  if (progress.state !== 'snapshot')
    trace(core, { kind: 'needsSnapshot', self, term, peer: progress.id });
  progress.becomeSnapshot(mark.index, core.ticks);
  core.sendNow.push({
    type: 'snapshot',
    from: self,
    to: progress.id,
    term,
    index: mark.index,
    logTerm: mark.term,
    membership: mark.membership,
  });
}

/**
 * Where commits need two cities, the entry that adds a learner may wait for that very learner, so no
 * snapshot could ever know it.
 */
function mayTake(membership: Membership, server: ServerId): boolean {
  return isMember(membership, server) || membership.inTwoCities === true;
}

/** The peer lives, so that the message may be lost or its state gone by now. */
export function resendSnapshot(core: Core, progress: Progress): void {
  if (core.ticks - progress.snapshotTick >= core.config.voteRefusalTicks)
    sendSnapshot(core, progress);
}

/** After a failure the leader waits for a heartbeat interval before it tries again. */
export function snapshotEnded(core: Core, peer: ServerId, ok: boolean): void {
  const progress = core.role === 'leader' ? progressOf(core, peer) : undefined;
  if (progress?.state !== 'snapshot') return;
  progress.becomeProbe(ok ? progress.snapshotIndex + 1 : progress.match + 1);
  progress.paused = true;
}

/**
 * The shell fetches the state before it steps the message, but not for a snapshot that is old or of
 * no use.
 */
export function wantsSnapshot(core: Core, { term, index, logTerm, membership }: Snapshot): boolean {
  const { log } = core;
  if (term < core.term || index <= log.commit) return false;
  return mayTake(membership, core.self) && !log.matches(index, logTerm);
}

/** The sender leads this term, as `Raft.step` has made sure. */
export function handleSnapshot(core: Core, message: Snapshot): void {
  const { log } = core;
  const { index, logTerm, membership } = message;
  if (index <= log.commit) {
    // The snapshot is older than the state here, which never goes back.
    ackAppend(core, message.from, log.commit);
    return;
  }
  if (!mayTake(membership, core.self)) return;
  if (log.matches(index, logTerm)) {
    // The log holds all of the snapshot, so that there is nothing to replace.
    commitTo(core, index);
    ackAppend(core, message.from, index);
    return;
  }
  const mark = { index, term: logTerm, membership };
  log.restore(mark);
  core.snapshot = mark;
  trace(core, { kind: 'restore', self: core.self, term: core.term, index });
  switchMembership(core);
  ackAppend(core, message.from, index);
}
