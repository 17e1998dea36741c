/**
 * `Raft` is one replica of a Raft group as a pure step machine, in the shape of etcd-io/raft:
 * messages, ticks and calls go in, and one `Output` a turn comes out. The same inputs give the same
 * outputs.
 *
 * `types.ts` begins with the caller's duties. After a thrown `InvariantError` the object must not
 * be used.
 */
import { checkConfig } from './config.ts';
import { type Core, createCore, isVoter, type Loss, ownTermCommitted, progressOf } from './core.ts';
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
import { askToRecover, endRecovery, handleRecover, handleRecoverReply } from './recover.ts';
import {
  appendOwn,
  broadcastAppend,
  broadcastHeartbeat,
  handleAppend,
  handleAppendReply,
  handleHeartbeat,
  handleHeartbeatReply,
  sendToOutpaced,
  ticksUntilOutpaced,
  watchCity,
} from './replication.ts';
import { becomeFollower, forgetLeader, hearLeader } from './roles.ts';
import { handleSnapshot, snapshotEnded, wantsSnapshot } from './snapshot.ts';
import { type RaftStatus, statusOf } from './status.ts';
import { startTransfer, tickTransfer, transferWhenCaughtUp } from './transfer.ts';
import {
  EntryKind,
  type HardState,
  type LogStore,
  type Membership,
  type Message,
  type Output,
  type RaftConfig,
  type Refusal,
  type Role,
  type ServerId,
  type Snapshot,
} from './types.ts';

export { InvariantError } from './invariant.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
export type { Output, RaftConfig, Refusal, TraceEvent } from './types.ts';

export class Raft {
  readonly #core: Core;

  /**
   * A replica starts as a follower that knows no leader. `applied` is the index that the books
   * hold: committed entries above it are handed out again.
   *
   * `lost` says that the disk has lost entries which this replica may have acknowledged, but
   * neither term nor vote. `held` is the last place that the log can have reached before.
   */
  constructor(
    config: RaftConfig,
    store: LogStore,
    hard: HardState,
    applied: number,
    lost: Loss | null = null,
  ) {
    checkConfig(config);
    assertNatural(hard.term, 'term');
    assertNatural(hard.commit, 'commit');
    assertNatural(applied, 'applied');
    this.#core = createCore(config, store, hard, applied, lost);
  }

  /**
   * Takes a message of a peer, or one of this replica to itself out of `sendAfterDurable`. Answers
   * of strangers are ignored, but a leader or candidate may be a stranger, as the entry that adds
   * it may not have come here yet.
   */
  step(message: Message): void {
    const core = this.#core;
    assertNatural(message.term, 'term');
    if (message.to !== core.self) return;
    if (message.from === core.self ? !isOwnAck(message) : this.#isStranger(message)) return;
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

  /** A candidate counts answers of voters alone, a leader those of all members. */
  #isStranger({ type, from }: Message): boolean {
    const core = this.#core;
    if (type === 'preVoteReply' || type === 'voteReply') return !isVoter(core, from);
    if (type === 'timeoutNow') return from !== core.leader && !isMember(core.log.membership, from);
    if (type !== 'appendReply' && type !== 'heartbeatReply' && type !== 'recover') return false;
    if (core.role === 'leader') return progressOf(core, from) === undefined;
    return !isMember(core.log.membership, from);
  }

  /**
   * Takes over the higher term of a message, and returns false if the message is to be ignored.
   * Only what leaders alone send proves who leads.
   */
  #adoptTerm(message: Message): boolean {
    const core = this.#core;
    switch (message.type) {
      case 'preVote':
        // Nobody is in the term yet that a pre-vote asks about.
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
   * A message of a lower term changes nothing, but two senders must learn the newer term, or they
   * would be stuck: a former leader, and a pre-candidate that cannot win.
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

  /** The caller ticks every 5 ms. */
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
    sendToOutpaced(core);
    // All groups of a server beat in the same tick, so that their heartbeats share a packet.
    if (core.ticks % core.config.heartbeatTicks === 0) broadcastHeartbeat(core);
  }

  /**
   * Unless a message or call comes, this replica has no output and keeps its role for fewer ticks
   * than this. The caller may make up for those later, as long as it does so before the next message.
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
    const toWork = Math.min(
      heartbeatTicks - (core.ticks % heartbeatTicks),
      ticksUntilOutpaced(core),
    );
    const toCheck = Math.max(1, voteRefusalTicks + core.adaptiveTicks - core.quorumElapsed);
    return toCheck < toWork && !hearsQuorum(core) ? toCheck : toWork;
  }

  /** Asks for pre-votes as if the candidacy timeout had elapsed. A leader ignores the call. */
  campaign(): void {
    preCampaign(this.#core);
  }

  /**
   * Appends a command at the leader. The command is accepted once an entry with this index and term
   * is committed.
   */
  propose(payload: Uint8Array): { index: number; term: number } | Refusal {
    const core = this.#core;
    if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
    if (!isVoter(core, core.self)) return { refused: 'removed' };
    if (core.transferee !== 0) return { refused: 'transferring' };
    const bytes = payload.byteLength;
    // One proposal of any size may go while nothing else is uncommitted, for a large one could
    // never go otherwise.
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
   * Asks from which index on a linearizable read may be answered. The answer comes in
   * `Output.reads`, or the context in `readsDropped`. `context` is positive and unique for this
   * object. Any replica may ask.
   */
  requestRead(context: number): Refusal | undefined {
    assertNatural(context, 'context');
    return requestRead(this.#core, context);
  }

  /**
   * Transfers leadership to `to`, and gives up after `candidacyTicksMin`. Proposals are refused
   * meanwhile.
   */
  transferLeadership(to: ServerId): Refusal | undefined {
    return startTransfer(this.#core, to);
  }

  /**
   * Makes these the voters and learners. A change of more than one voter goes through a joint
   * membership, which ends by itself. The change is done once an entry with this index and term is
   * committed and `membership` is not joint.
   *
   * A new voter should be a learner first: the very entry that adds it may need its ack, and a
   * snapshot that it needs to catch up must know it.
   */
  changeMembership(target: MembershipTarget): { index: number; term: number } | Refusal {
    return changeMembership(this.#core, target);
  }

  /**
   * Lets the group commit in one city from now on. The caller must have the permission of that number
   * from outside the group. It is refused unless the number is above the membership's `waiver`.
   */
  waive(waiver: number): { index: number; term: number } | Refusal {
    assertNatural(waiver, 'waiver');
    return waive(this.#core, waiver);
  }

  /**
   * While a leader holds a joint membership, both halves vote on. A leader that is to leave can so
   * transfer leadership to the voter that takes its place, which then ends the change. The hold ends
   * with the leadership.
   */
  holdJoint(holds: boolean): void {
    const core = this.#core;
    if (core.role !== 'leader' || core.holdsJoint === holds) return;
    core.holdsJoint = holds;
    if (!holds) settleMembership(core);
  }

  /** The new bounds count from the next candidacy timeout that is drawn. */
  setCandidacy(candidacyTicksMin: number, candidacyTicksMax: number): void {
    const config = { ...this.#core.config, candidacyTicksMin, candidacyTicksMax };
    checkConfig(config);
    this.#core.config = config;
  }

  /**
   * A follower campaigns at once, without asking for pre-votes. The shell calls this where the
   * leader lives and yet can't do its work.
   */
  takeOver(): void {
    if (this.#core.role === 'follower') campaign(this.#core, true);
  }

  /** A leader whose server is sick stops leading at once. Other roles ignore the call. */
  resign(): void {
    const core = this.#core;
    if (core.role === 'leader') becomeFollower(core, core.term, 0);
  }

  /** A replica must not campaign while its server is sick, but it still votes. */
  setEligible(eligible: boolean): void {
    this.#core.eligible = eligible;
  }

  /**
   * Where peers are known to be slow, a follower waits so many ticks more before it campaigns, and
   * a leader before it steps down for want of a quorum. Any value is safe, for it only delays.
   */
  setAdaptiveTimeout(ticks: number): void {
    assertNatural(ticks, 'ticks');
    this.#core.adaptiveTicks = ticks;
  }

  /**
   * The shell must have fetched the state before it steps a snapshot message that replaces the
   * state.
   */
  wantsSnapshot(message: Snapshot): boolean {
    return wantsSnapshot(this.#core, message);
  }

  /** The shell tells how the snapshot ended that this leader sent to `peer`. */
  reportSnapshot(peer: ServerId, ok: boolean): void {
    snapshotEnded(this.#core, peer, ok);
  }

  /**
   * The shell knows that this server's process is dead, so that its followers may vote and campaign
   * at once.
   */
  forgetLeader(leader: ServerId): void {
    forgetLeader(this.#core, leader);
  }

  /**
   * Messages to `peer` were lost, so that the leader probes where the logs meet before it sends on.
   */
  reportUnreachable(peer: ServerId): void {
    const core = this.#core;
    if (core.role !== 'leader' || peer === core.self) return;
    const progress = progressOf(core, peer);
    if (progress?.state === 'replicate') progress.becomeProbe(progress.match + 1);
  }

  /**
   * The shell reports that an `Output` and all before it are on disk: once for each whose `durable`
   * is not null, in order.
   */
  durable(term: number, index: number): void {
    this.#core.log.endWrite(term, index);
    endRecovery(this.#core);
  }

  /** Applied entries free their share of the bytes that may be under way to the state machine. */
  appliedTo(index: number): void {
    assertNatural(index, 'applied');
    this.#core.log.appliedTo(index);
  }

  hasOutput(): boolean {
    return hasOutput(this.#core);
  }

  /** Takes all that has come together since the last call. `Output` tells the caller's duties. */
  takeOutput(): Output {
    return takeOutput(this.#core);
  }

  /** Callers that ask all the time use these getters, for `status()` builds a whole object. */
  get role(): Role {
    return this.#core.role;
  }

  get term(): number {
    return this.#core.term;
  }

  get leader(): ServerId {
    return this.#core.leader;
  }

  /** A voter that hears a leader refuses to vote, and a leader hears itself. */
  get hearsLeader(): boolean {
    return hearsLeader(this.#core);
  }

  /** A leader may serve reads once it has committed an entry of its own term. */
  get ownTermCommitted(): boolean {
    return ownTermCommitted(this.#core);
  }

  /** A snapshot was accepted and is not durable yet. */
  get restoring(): boolean {
    return this.#core.log.restoring;
  }

  /** This replica may lack entries that it once acknowledged, and is not merely in doubt. */
  get recovering(): boolean {
    const { recovery } = this.#core;
    return recovery !== null && recovery.isInDoubt !== true;
  }

  /** The membership of the last such entry in the log counts, committed or not. */
  get membership(): Membership {
    return this.#core.log.membership;
  }

  /** True unless a change of members is in the log and not committed. */
  get isMembershipCommitted(): boolean {
    const { log } = this.#core;
    return log.membershipIndex <= log.commit;
  }

  get commit(): number {
    return this.#core.log.commit;
  }

  /** The entries up to here are committed, and durable on this replica. */
  get durableCommit(): number {
    const { log } = this.#core;
    return Math.min(log.commit, log.durableIndex);
  }

  /** True if this leader needs a peer to commit the entry, and none has acknowledged it. */
  awaitsPeer(index: number): boolean {
    const { self, progress, voterSets } = this.#core;
    const isAlone = isQuorum(voterSets, (id) => id === self);
    return !isAlone && progress.every(({ id, match }) => id === self || match < index);
  }

  status(): RaftStatus {
    return statusOf(this.#core);
  }
}

/** A replica tells itself only that its own vote or entries are durable. */
function isOwnAck(message: Message): boolean {
  return (
    message.type === 'preVoteReply' ||
    message.type === 'voteReply' ||
    message.type === 'appendReply'
  );
}
