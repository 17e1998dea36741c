/** The public interface of the Raft library. */
import { checkConfig } from './config.ts';
import {
  createCore,
  isVoter,
  type LogLoss,
  ownTermCommitted,
  progressOf,
  type RaftCore,
} from './core.ts';
import {
  campaign,
  checkQuorum,
  handleVoteReply,
  handleVoteRequest,
  hearsLeader,
  hearsQuorum,
  preCampaign,
  refusesCampaigns,
} from './election.ts';
import { assertNatural } from './invariant.ts';
import { isMember, type MembershipTarget } from './membership.ts';
import { hasOutput, takeOutput } from './output.ts';
import { isQuorum } from './quorum.ts';
import {
  expireForwardedReads,
  handleRead,
  handleReadAck,
  handleReadReply,
  requestRead,
} from './reads.ts';
import { changeMembership, dropLeavers, settleMembership, waive } from './reconfigure.ts';
import {
  askToRecover,
  endRecovery,
  handleRecover,
  handleRecoverReply,
  suspectLoss,
} from './recover.ts';
import {
  appendOwn,
  broadcastAppend,
  broadcastHeartbeat,
  handleAppend,
  handleAppendReply,
  handleHeartbeat,
  handleHeartbeatReply,
  sendBatched,
  ticksUntilBatch,
  watchCity,
} from './replication.ts';
import { becomeFollower, forgetLeader, hearLeader } from './roles.ts';
import { handleSnapshot, snapshotEnded, wantsSnapshot } from './snapshot.ts';
import { type RaftStatus, statusOf } from './status.ts';
import { startTransfer, tickTransfer, transferWhenCaughtUp } from './transfer.ts';
import {
  EntryKind,
  type HardState,
  type LogPosition,
  type LogStore,
  type Membership,
  type Message,
  type RaftConfig,
  type RaftOutput,
  type RaftRefusal,
  type RaftRole,
  type ServerId,
  type Snapshot,
} from './types.ts';

export { InvariantError } from './invariant.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
export type { RaftConfig, RaftOutput, RaftRefusal, TraceEvent } from './types.ts';

/**
 * One replica of a Raft group as a deterministic state machine without I/O, modelled on
 * etcd-io/raft. Messages, ticks and calls go in, and `takeOutput` returns what to write, send and
 * apply. After it has thrown an `InvariantError`, the object must not be used.
 */
export class Raft {
  readonly #core: RaftCore;

  /**
   * Starts a replica as a follower that knows no leader. `applied` is the last index in the state
   * machine: committed entries above it are handed out again.
   *
   * `lost` must be set if the disk has lost entries that this replica may have acknowledged. Term
   * and vote must have survived.
   */
  constructor(
    config: RaftConfig,
    store: LogStore,
    hard: HardState,
    applied: number,
    lost: LogLoss | null = null,
  ) {
    checkConfig(config);
    assertNatural(hard.term, 'term');
    assertNatural(hard.commit, 'commit');
    assertNatural(applied, 'applied');
    this.#core = createCore(config, store, hard, applied, lost);
  }

  /**
   * Processes a message from a peer, or one from this replica to itself out of `sendAfterDurable`.
   * Replies from non-members are ignored. A leader or candidate may be a non-member, because the
   * entry that adds it may not have arrived here yet.
   */
  step(message: Message): void {
    const core = this.#core;
    assertNatural(message.term, 'term');
    if (message.to !== core.self) return;
    if (message.from === core.self ? !isOwnAck(message) : this.#isOutsider(message)) return;
    if (message.term > core.term) {
      if (!this.#adoptTerm(message)) return;
    } else if (message.term < core.term) {
      this.#answerStale(message);
      return;
    }
    switch (message.type) {
      case 'preVote':
      case 'vote':
        handleVoteRequest(core, message);
        return;
      case 'preVoteReply':
      case 'voteReply':
        handleVoteReply(core, message);
        return;
      case 'append':
        hearLeader(core, message.from);
        handleAppend(core, message);
        return;
      case 'heartbeat':
        hearLeader(core, message.from);
        handleHeartbeat(core, message);
        if (core.recovery?.term !== core.term) askToRecover(core);
        return;
      case 'snapshot':
        hearLeader(core, message.from);
        handleSnapshot(core, message);
        return;
      case 'appendReply':
        if (core.role !== 'leader') return;
        handleAppendReply(core, message);
        transferWhenCaughtUp(core, message.from);
        return;
      case 'heartbeatReply':
        if (core.role !== 'leader') return;
        handleHeartbeatReply(core, message);
        handleReadAck(core, message);
        return;
      case 'timeoutNow':
        this.takeOver();
        return;
      case 'read':
        handleRead(core, message);
        return;
      case 'readReply':
        handleReadReply(core, message);
        return;
      case 'recover':
        handleRecover(core, message);
        return;
      case 'recoverReply':
        handleRecoverReply(core, message);
        return;
      default:
        message satisfies never;
    }
  }

  /**
   * Whether to ignore a message because of its sender. Votes count only from voters, and replies to
   * a leader only from members.
   */
  #isOutsider({ type, from }: Message): boolean {
    const core = this.#core;
    if (type === 'preVoteReply' || type === 'voteReply') return !isVoter(core, from);
    if (type === 'timeoutNow') return from !== core.leader && !isMember(core.log.membership, from);
    if (type !== 'appendReply' && type !== 'heartbeatReply' && type !== 'recover') return false;
    if (core.role === 'leader') return progressOf(core, from) === undefined;
    return !isMember(core.log.membership, from);
  }

  /**
   * Handles a message of a higher term, usually by becoming a follower in that term. Returns false
   * if the message is to be ignored. Only appends, heartbeats and snapshots identify the leader.
   */
  #adoptTerm(message: Message): boolean {
    const core = this.#core;
    switch (message.type) {
      case 'preVote':
        // A pre-vote asks about a term that nobody is in yet, so the term is not adopted.
        return !refusesCampaigns(core, message);
      case 'preVoteReply':
        if (!message.granted) becomeFollower(core, message.term, 0);
        return true;
      case 'vote':
        if (refusesCampaigns(core, message)) return false;
        becomeFollower(core, message.term, 0);
        return true;
      case 'append':
      case 'heartbeat':
      case 'snapshot':
        becomeFollower(core, message.term, message.from);
        return true;
      default:
        becomeFollower(core, message.term, 0);
        return true;
    }
  }

  /**
   * Handles a message of a lower term, which changes nothing. Two kinds of sender get a reply with
   * the newer term, or they would be stuck: a deposed leader, and a pre-candidate that cannot win.
   */
  #answerStale(message: Message): void {
    const core = this.#core;
    const { self, term } = core;
    const to = message.from;
    const { type } = message;
    if (type === 'append' || type === 'heartbeat' || type === 'snapshot') {
      core.sendNow.push({ type: 'heartbeatReply', from: self, to, term, readContext: 0 });
    } else if (message.type === 'preVote') {
      core.sendAfterDurable.push({ type: 'preVoteReply', from: self, to, term, granted: false });
    }
  }

  /** Advances the logical clock by one tick, which is 5 ms by default. */
  tick(): void {
    const core = this.#core;
    core.ticks++;
    core.leaderElapsed++;
    if (core.role === 'leader') {
      this.#tickLeader();
      return;
    }
    expireForwardedReads(core);
    core.candidacyElapsed++;
    const adaptiveTicks = core.leader === 0 ? 0 : core.adaptiveTicks;
    if (core.candidacyElapsed >= core.candidacyTicks + adaptiveTicks) preCampaign(core);
  }

  #tickLeader(): void {
    const core = this.#core;
    core.quorumElapsed++;
    if (core.quorumElapsed >= core.config.voteRefusalTicks + core.adaptiveTicks) {
      core.quorumElapsed = 0;
      checkQuorum(core);
      if (core.role !== 'leader') return;
      dropLeavers(core);
    }
    tickTransfer(core);
    watchCity(core);
    sendBatched(core);
    // All groups of a server send heartbeats in the same tick, so that they share a packet.
    if (core.ticks % core.config.heartbeatTicks === 0) broadcastHeartbeat(core);
  }

  /**
   * The number of ticks until the next one that may produce output or change the role, unless a
   * message or call comes first. The caller may sleep through the earlier ticks, but must deliver
   * them before the next message.
   */
  get ticksToSleep(): number {
    const core = this.#core;
    const { heartbeatTicks, voteRefusalTicks } = core.config;
    if (core.role !== 'leader') {
      const adaptiveTicks = core.leader === 0 ? 0 : core.adaptiveTicks;
      const toCampaign = core.candidacyTicks + adaptiveTicks - core.candidacyElapsed;
      const toExpiry = (core.readsForwarded[0]?.deadline ?? Number.POSITIVE_INFINITY) - core.ticks;
      return Math.max(1, Math.min(toCampaign, toExpiry));
    }
    const toWork = Math.min(heartbeatTicks - (core.ticks % heartbeatTicks), ticksUntilBatch(core));
    const toCheck = Math.max(1, voteRefusalTicks + core.adaptiveTicks - core.quorumElapsed);
    return toCheck < toWork && !hearsQuorum(core) ? toCheck : toWork;
  }

  /**
   * Tells the replica of entries that a peer has. A restored disk may have forgotten that it
   * acknowledged them, so for a while the replica helps elect no leader that lacks them. A replica
   * that hears a leader ignores the call.
   */
  suspectLoss(peerEnd: LogPosition): void {
    if (!this.hearsLeader) suspectLoss(this.#core, peerEnd);
  }

  /**
   * Begins the wait for an unconfirmed log tail again. Call it when the host starts to pass messages,
   * because no peer could have supplied those entries before.
   */
  restartTailWait(): void {
    const { recovery, ticks } = this.#core;
    if (recovery !== null) recovery.startTick = ticks;
  }

  /** Starts a pre-vote, as if the election timeout had elapsed. A leader ignores the call. */
  campaign(): void {
    preCampaign(this.#core);
  }

  /**
   * Appends a command at the leader, and returns its index and term, or a refusal. The command
   * takes effect if an entry with that index and term is committed.
   */
  propose(payload: Uint8Array): { index: number; term: number } | RaftRefusal {
    const core = this.#core;
    if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
    if (!isVoter(core, core.self)) return { refused: 'removed' };
    if (core.transferee !== 0) return { refused: 'transferring' };
    const bytes = payload.byteLength;
    // A proposal of any size is allowed while nothing else is uncommitted, because a large one
    // could never be made otherwise.
    if (
      core.uncommittedBytes > 0 &&
      bytes > 0 &&
      core.uncommittedBytes + bytes > core.config.maxUncommittedBytes
    ) {
      return { refused: 'quota_exceeded' };
    }
    core.uncommittedBytes += bytes;
    const index = appendOwn(core, EntryKind.command, payload);
    broadcastAppend(core);
    return { index, term: core.term };
  }

  /**
   * Requests the index at which a linearizable read may be served (ReadIndex), on any replica.
   * `context` identifies the read, and must be positive and unique for this object. A later output
   * has it in `reads`, or in `readsDropped`.
   */
  requestRead(context: number): RaftRefusal | undefined {
    assertNatural(context, 'context');
    return requestRead(this.#core, context);
  }

  /**
   * Starts a leadership transfer to `to`, which is abandoned after `candidacyTicksMin` ticks.
   * Proposals are refused meanwhile.
   */
  transferLeadership(to: ServerId): RaftRefusal | undefined {
    return startTransfer(this.#core, to);
  }

  /**
   * Proposes a change to the target's voters and learners. A change of more than one voter goes
   * through a joint membership, which ends automatically. The change is complete once an entry with
   * the returned index and term is committed and `membership` is not joint.
   *
   * A new voter should be a learner first: the very entry that adds it may need its ack, and a
   * snapshot that it needs to catch up must list it as a member.
   */
  changeMembership(target: MembershipTarget): { index: number; term: number } | RaftRefusal {
    return changeMembership(this.#core, target);
  }

  /**
   * Suspends the rule that commits need two cities (regions). `waiver` is the number of a
   * permission that the caller has obtained from the tie-breaker outside the group. It is refused
   * unless it is above the membership's `waiver`.
   */
  waive(waiver: number): { index: number; term: number } | RaftRefusal {
    assertNatural(waiver, 'waiver');
    return waive(this.#core, waiver);
  }

  /**
   * Sets whether this leader stays in a committed joint membership instead of leaving it. A leader
   * that is being replaced can thus transfer leadership to the new voter, which then completes the
   * change. The hold ends with the leadership.
   */
  holdJoint(holds: boolean): void {
    const core = this.#core;
    if (core.role !== 'leader' || core.holdsJoint === holds) return;
    core.holdsJoint = holds;
    if (!holds) settleMembership(core);
  }

  /** Changes the range of the election timeout, from the next one that is drawn. */
  setCandidacy(candidacyTicksMin: number, candidacyTicksMax: number): void {
    const config = { ...this.#core.config, candidacyTicksMin, candidacyTicksMax };
    checkConfig(config);
    this.#core.config = config;
  }

  /**
   * Makes a follower start a forced election at once, without pre-vote. It is for a leader that is
   * alive but can't do its work.
   */
  takeOver(): void {
    if (this.#core.role === 'follower') campaign(this.#core, true);
  }

  /**
   * Makes a leader step down at once, such as when its server is unhealthy. Other roles ignore the
   * call.
   */
  resign(): void {
    const core = this.#core;
    if (core.role === 'leader') becomeFollower(core, core.term, 0);
  }

  /**
   * Sets whether this replica may campaign, which it must not while its server is unhealthy. It
   * still votes.
   */
  setEligible(eligible: boolean): void {
    this.#core.eligible = eligible;
  }

  /**
   * Sets the extra ticks that a follower waits before it campaigns, and a leader before
   * CheckQuorum, while peers are known to be slow. Any value is safe, because it only delays.
   */
  setAdaptiveTimeout(ticks: number): void {
    assertNatural(ticks, 'ticks');
    this.#core.adaptiveTicks = ticks;
  }

  /**
   * Whether this snapshot message would replace the replica's state. If so, the caller must fetch
   * the snapshot's data before it passes the message to `step`.
   */
  wantsSnapshot(message: Snapshot): boolean {
    return wantsSnapshot(this.#core, message);
  }

  /** Reports whether the snapshot that this leader sent to `peer` has arrived or failed. */
  reportSnapshot(peer: ServerId, ok: boolean): void {
    snapshotEnded(this.#core, peer, ok);
  }

  /**
   * Reports that the process of `leader` is known to be dead. If this replica follows it, it stops
   * refusing votes at once.
   */
  forgetLeader(leader: ServerId): void {
    forgetLeader(this.#core, leader);
  }

  /** Reports that messages to `peer` were lost, so that the leader goes back to probing it. */
  reportUnreachable(peer: ServerId): void {
    const core = this.#core;
    if (core.role !== 'leader' || peer === core.self) return;
    const progress = progressOf(core, peer);
    if (progress?.state === 'replicate') progress.becomeProbe(progress.match + 1);
  }

  /**
   * Reports that an output and all earlier ones are on disk. Call it once for each output whose
   * `durable` is not null, in order, with that term and index.
   */
  durable(term: number, index: number): void {
    this.#core.log.endWrite(term, index);
    endRecovery(this.#core);
  }

  /**
   * Reports that entries up to `index` are applied, which lets further committed entries be handed
   * out.
   */
  appliedTo(index: number): void {
    assertNatural(index, 'applied');
    this.#core.log.appliedTo(index);
  }

  hasOutput(): boolean {
    return hasOutput(this.#core);
  }

  /**
   * Returns all the work that has accumulated since the last call: what to send, write and apply.
   */
  takeOutput(): RaftOutput {
    return takeOutput(this.#core);
  }

  /**
   * The current role. This and the other getters are cheaper than `status()`, which builds an
   * object.
   */
  get role(): RaftRole {
    return this.#core.role;
  }

  get term(): number {
    return this.#core.term;
  }

  get leader(): ServerId {
    return this.#core.leader;
  }

  /**
   * Whether this replica leads, or has heard from a leader within `voteRefusalTicks`. It then
   * refuses votes.
   */
  get hearsLeader(): boolean {
    return hearsLeader(this.#core);
  }

  /**
   * Whether this replica leads and has committed an entry of its own term, so that it may serve
   * reads.
   */
  get ownTermCommitted(): boolean {
    return ownTermCommitted(this.#core);
  }

  /** Whether a snapshot was accepted and is not durable yet. */
  get restoring(): boolean {
    return this.#core.log.restoring;
  }

  /**
   * Whether this replica may be missing entries that it once acknowledged. False if it only has an
   * unconfirmed log tail, which may never have been durable.
   */
  get recovering(): boolean {
    const { recovery } = this.#core;
    return recovery !== null && recovery.isUnconfirmed !== true;
  }

  /** The membership in force: the latest one in the log, committed or not. */
  get membership(): Membership {
    return this.#core.log.membership;
  }

  /** Whether the latest membership in the log is committed. */
  get isMembershipCommitted(): boolean {
    const { log } = this.#core;
    return log.membershipIndex <= log.commit;
  }

  get commit(): number {
    return this.#core.log.commit;
  }

  /** The last index that is both committed and durable on this replica. */
  get durableCommit(): number {
    const { log } = this.#core;
    return Math.min(log.commit, log.durableIndex);
  }

  /**
   * Whether this leader needs a peer to commit the entry at `index`, and none has acknowledged it.
   */
  awaitsPeer(index: number): boolean {
    const { self, progress, voterSets } = this.#core;
    const isAlone = isQuorum(voterSets, (id) => id === self);
    return !isAlone && progress.every(({ id, match }) => id === self || match < index);
  }

  status(): RaftStatus {
    return statusOf(this.#core);
  }
}

/**
 * Whether the message is of a type that a replica sends to itself, to report that its own vote or
 * entries are durable.
 */
function isOwnAck(message: Message): boolean {
  return (
    message.type === 'preVoteReply' ||
    message.type === 'voteReply' ||
    message.type === 'appendReply'
  );
}
