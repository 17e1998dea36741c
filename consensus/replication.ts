/** Log replication and the commit rule (Raft thesis, 3.5 and 3.6). */
import { commitTo, progressOf, type RaftCore, trace } from './core.ts';
import { InvariantError, invariant } from './invariant.ts';
import { membersOf } from './membership.ts';
import type { Progress } from './progress.ts';
import { quorumReachedInZones, reachedInTwoCities } from './quorum.ts';
import { openReadRound } from './reads.ts';
import { settleMembership, switchMembership } from './reconfigure.ts';
import { askToRecover } from './recover.ts';
import { resendSnapshot, sendSnapshot } from './snapshot.ts';
import type { Append, AppendReply, Entry, Heartbeat, HeartbeatReply, ServerId } from './types.ts';

const NO_ENTRIES: readonly Entry[] = [];

/**
 * The interval between appends to a remote peer that no commit waits for: 10 ms with the default
 * tick.
 */
const BATCHED_APPEND_TICKS = 2;
/**
 * The time within which the leader's own city (region) must commit for appends to remote peers to
 * be batched: 30 ms with the default tick, about one round trip between cities.
 */
const CITY_COMMIT_TICKS = 6;

/**
 * Appends an entry to the leader's log, and returns its index. The leader acknowledges it like a
 * peer, once it is durable.
 */
export function appendOwn(core: RaftCore, kind: number, payload: Uint8Array): number {
  const index = core.log.lastIndex() + 1;
  core.log.append({ term: core.term, index, kind, payload });
  return index;
}

/** Sends pending entries to the peers, in parallel with the leader's own disk write. */
export function broadcastAppend(core: RaftCore): void {
  for (const progress of core.progress) if (progress.id !== core.self) sendAppends(core, progress);
}

function sendAppends(core: RaftCore, progress: Progress): void {
  if (!isBatched(core, progress)) sendWindow(core, progress);
}

/**
 * Sends the accumulated entries to remote peers that no commit waits for. Call it on each tick of a
 * leader.
 */
export function sendBatched(core: RaftCore): void {
  if (core.ticks % BATCHED_APPEND_TICKS !== 0) return;
  for (const progress of core.progress) if (isBatched(core, progress)) sendWindow(core, progress);
}

/** Returns the ticks until `sendBatched` may have something to send, or Infinity. */
export function ticksUntilBatch(core: RaftCore): number {
  const lastIndex = core.log.lastIndex();
  for (const progress of core.progress) {
    if (progress.id === core.self || progress.state !== 'replicate') continue;
    if (progress.next <= lastIndex || isCommitDue(core, progress))
      return BATCHED_APPEND_TICKS - (core.ticks % BATCHED_APPEND_TICKS);
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Updates whether the replicas in the leader's own city (region) commit quickly enough by
 * themselves. Call it on each tick of a leader.
 */
export function watchCity(core: RaftCore): void {
  if (core.ticks % CITY_COMMIT_TICKS !== 0) return;
  const { self, config } = core;
  const matchInCity = (id: ServerId) =>
    config.cityOf(id) === config.cityOf(self) ? matchOf(core, id) : 0;
  core.cityKeepsUp = committable(core, matchInCity) >= core.cityDueIndex;
  core.cityDueIndex = core.log.lastIndex();
}

/**
 * Whether appends to this peer are batched: it is in another city (region), and either the leader's
 * own city commits in time, or the last commit was made without it. Each append would cost the peer
 * a sync, and both ends two messages.
 */
function isBatched(core: RaftCore, { id, state, match }: Progress): boolean {
  const { self, config, log, cityKeepsUp } = core;
  const isUnneeded = cityKeepsUp || match < log.commit;
  return state === 'replicate' && isUnneeded && config.cityOf(id) !== config.cityOf(self);
}

function sendWindow(core: RaftCore, progress: Progress): void {
  let isSent = true;
  while (isSent) isSent = sendAppend(core, progress, false);
}

/**
 * Sends one append if flow control allows it and there is something to send: entries, or a newer
 * commit index while nothing is in flight. `force` sends even an empty one, as a probe. Returns
 * whether an append was sent.
 */
export function sendAppend(core: RaftCore, progress: Progress, force: boolean): boolean {
  if (progress.paused || progress.state === 'snapshot') return false;
  const { log, config } = core;
  const lastIndex = log.lastIndex();
  if (progress.next < log.firstIndex()) {
    sendSnapshot(core, progress);
    return false;
  }
  const prevIndex = progress.next - 1;
  const windowOpen = progress.state === 'probe' ? !progress.probed : hasWindow(core, progress);
  const entries = windowOpen
    ? log.slice(progress.next, lastIndex + 1, config.maxAppendBytes)
    : NO_ENTRIES;
  if (entries.length === 0 && !force && !isCommitDue(core, progress)) return false;
  let bytes = 0;
  for (const entry of entries) bytes += entry.payload.byteLength;
  core.sendNow.push({
    type: 'append',
    from: core.self,
    to: progress.id,
    term: core.term,
    prevIndex,
    prevTerm: log.term(prevIndex),
    commit: log.commit,
    entries,
  });
  progress.sent(entries.length, prevIndex + entries.length, bytes, log.commit);
  return true;
}

/**
 * Whether the peer's window allows another append with entries. One that is catching up on
 * committed entries has a smaller window, so that it can't keep the leader busy while new commits
 * wait for other peers.
 */
function hasWindow({ log, config }: RaftCore, { state, next, inflights }: Progress): boolean {
  if (state !== 'replicate' || inflights.full()) return false;
  return next > log.commit || inflights.bytes < config.maxCatchUpBytes;
}

/**
 * Whether the peer needs an empty append to learn the commit index. It doesn't while appends are in
 * flight, because their acks come soon, and the commit index goes with what follows them.
 */
function isCommitDue(core: RaftCore, progress: Progress): boolean {
  if (progress.state !== 'replicate' || progress.inflights.count > 0) return false;
  const { config, log, termStart } = core;
  // The commit of a new term or membership is never delayed: this leader may be gone by the next
  // heartbeat.
  const urgent = config.delaysCommits ? Math.max(termStart, log.membershipIndex) : log.commit;
  return progress.sentCommit < Math.min(log.commit, urgent, progress.next - 1);
}

/**
 * Sends a heartbeat to every peer, with the commit index capped at what that peer is known to hold.
 */
export function broadcastHeartbeat(core: RaftCore): void {
  const readContext = openReadRound(core);
  for (const progress of core.progress) {
    if (progress.id === core.self) continue;
    const commit = Math.min(progress.match, core.log.commit);
    core.sendNow.push({
      type: 'heartbeat',
      from: core.self,
      to: progress.id,
      term: core.term,
      commit,
      readContext,
    });
  }
}

/**
 * Handles AppendEntries at a follower. `Raft.step` has ensured that the sender leads this term. The
 * reply is sent once what it acknowledges is durable.
 */
export function handleAppend(core: RaftCore, message: Append): void {
  const { log } = core;
  checkAppend(message);
  if (message.prevIndex < log.commit) {
    // The logs are equal up to the commit, so there is nothing to compare.
    ackAppend(core, message.from, log.commit);
    return;
  }
  if (!log.matches(message.prevIndex, message.prevTerm)) {
    const hint = log.findConflict(message.prevIndex, message.prevTerm);
    core.sendAfterDurable.push({
      type: 'appendReply',
      from: core.self,
      to: message.from,
      term: core.term,
      index: message.prevIndex,
      rejected: true,
      hintIndex: hint.index,
      hintTerm: hint.term,
    });
    askToRecover(core);
    return;
  }
  const lastBefore = log.lastIndex();
  const membershipBefore = log.membership;
  const changed = log.merge(message.entries);
  if (log.membership !== membershipBefore) switchMembership(core);
  if (changed > 0 && changed <= lastBefore) {
    trace(core, { kind: 'truncate', self: core.self, term: core.term, index: changed });
  }
  // The ack covers only this message, because entries after it may come from another leader.
  const covered = message.prevIndex + message.entries.length;
  commitTo(core, Math.min(message.commit, covered));
  ackAppend(core, message.from, covered);
}

/**
 * Acknowledges that the log matches the leader's up to `index`. The ack is sent once that is
 * durable here.
 */
export function ackAppend(core: RaftCore, leader: ServerId, index: number): void {
  core.matched = Math.max(core.matched, index);
  core.sendAfterDurable.push({
    type: 'appendReply',
    from: core.self,
    to: leader,
    term: core.term,
    index,
    rejected: false,
    hintIndex: 0,
    hintTerm: 0,
  });
}

function checkAppend(message: Append): void {
  let index = message.prevIndex;
  let term = message.prevTerm;
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term || entry.term > message.term) {
      throw new InvariantError(
        `append of ${message.from}: entry (${entry.term}, ${entry.index}) after (${term}, ${index})`,
      );
    }
    index = entry.index;
    term = entry.term;
  }
}

/** Handles a heartbeat at a follower. The reply promises nothing durable, so it is sent at once. */
export function handleHeartbeat(core: RaftCore, message: Heartbeat): void {
  // A recovering replica may have lost entries that the leader believes it holds.
  commitTo(core, core.recovery === null ? message.commit : Math.min(message.commit, core.matched));
  const { readContext } = message;
  core.sendNow.push({
    type: 'heartbeatReply',
    from: core.self,
    to: message.from,
    term: core.term,
    readContext,
  });
}

/**
 * Handles an ack or a rejection at the leader, including the ack that it sends itself after its own
 * disk write.
 */
export function handleAppendReply(core: RaftCore, message: AppendReply): void {
  const progress = progressOf(core, message.from);
  if (progress === undefined) return;
  progress.recentlyActive = true;
  if (message.rejected) {
    // A rejection says nothing about what matches, so `match` stays.
    const hint = core.log.findConflict(message.hintIndex, message.hintTerm);
    const next = message.hintTerm > 0 ? hint.index : message.hintIndex;
    if (progress.rejected(message.index, next)) sendAppend(core, progress, true);
    return;
  }
  invariant(
    message.index <= core.log.lastIndex(),
    'a peer acknowledges what this leader has never sent',
  );
  if (message.from === core.self) {
    if (message.index <= progress.match) return;
    progress.match = message.index;
    progress.next = message.index + 1;
    advanceCommit(core);
    return;
  }
  if (progress.acked(message.index, core.log.firstIndex())) advanceCommit(core);
  if (core.role === 'leader') sendAppends(core, progress);
}

/**
 * Commits what a quorum holds durably, if it reaches this leader's own term: an older entry may be
 * on a majority of disks and still be replaced. An entry of this term commits all before it.
 */
export function advanceCommit(core: RaftCore): void {
  const reached = committable(core, (id) => matchOf(core, id));
  if (reached < core.termStart || !commitTo(core, reached)) return;
  broadcastAppend(core);
  settleMembership(core);
}

function matchOf(core: RaftCore, id: ServerId): number {
  return progressOf(core, id)?.match ?? 0;
}

/**
 * Returns the highest index that satisfies the commit rule: a quorum in 2 zones, and 2 cities
 * (regions) if the membership requires that.
 */
function committable(
  { voterSets, config, log }: RaftCore,
  match: (id: ServerId) => number,
): number {
  const reached = quorumReachedInZones(voterSets, match, config.zoneOf);
  if (log.membership.isWaived && reached >= log.membershipIndex) return reached;
  // Except for a waiver, an entry that drops the two-city rule must itself reach the second city.
  if (!log.membership.inTwoCities && !log.committedMembership.inTwoCities) return reached;
  return Math.min(reached, reachedInTwoCities(membersOf(log.membership), match, config.cityOf));
}

/**
 * Handles a heartbeat reply at the leader. It allows one more append, empty if need be, so that
 * replication recovers from lost messages.
 */
export function handleHeartbeatReply(core: RaftCore, message: HeartbeatReply): void {
  const progress = progressOf(core, message.from);
  if (progress === undefined) return;
  progress.recentlyActive = true;
  if (progress.state === 'snapshot') {
    resendSnapshot(core, progress);
    return;
  }
  // A peer that was paused answers all heartbeats at once, and an append for each reply would be
  // more than the leader can send. The limit is half an interval, because replies come irregularly.
  if (core.ticks - progress.resumedTick < core.config.heartbeatTicks / 2) return;
  progress.resumedTick = core.ticks;
  progress.paused = false;
  if (progress.match < core.log.lastIndex() || progress.state !== 'replicate')
    sendAppend(core, progress, true);
}
