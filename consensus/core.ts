/**
 * The mutable state of one Raft replica. The protocol's rules are functions over it, in a file for
 * each subject.
 */
import { isUpToDate, RaftLog } from './log.ts';
import { voterSetsOf, votersOf } from './membership.ts';
import type { Progress } from './progress.ts';
import type { VoterSets } from './quorum.ts';
import type {
  HardState,
  LogPosition,
  LogStore,
  Message,
  RaftConfig,
  RaftRole,
  ServerId,
  SnapshotMeta,
  TraceEvent,
} from './types.ts';

/**
 * A linearizable read that is waiting at the leader. `from` is the leader itself or the follower
 * that forwarded it.
 */
export interface ReadRequest {
  readonly from: ServerId;
  readonly context: number;
}

/**
 * A batch of reads that one round of heartbeats confirms (ReadIndex). They may then be served at
 * `index`.
 */
interface ReadRound {
  readonly round: number;
  readonly index: number;
  readonly requests: readonly ReadRequest[];
}

/**
 * How long a replica with an unconfirmed log tail refuses to vote for logs that don't reach that
 * tail, in multiples of `voteRefusalTicks`.
 */
const UNCONFIRMED_TIMEOUTS = 7;

/**
 * Describes log entries that a replica's disk has lost, and that the replica may have acknowledged.
 */
export interface LogLoss {
  /** An upper bound of the log's end before the loss, or null if unknown. */
  readonly held: LogPosition | null;
  /** Whether the loss is only an unconfirmed log tail: entries that may never have been durable. */
  readonly isUnconfirmed?: boolean;
}

/**
 * The state of a replica that has lost part of its log, and is fetching it again from the leader.
 */
export interface LogRecovery extends LogLoss {
  /**
   * The replica's term when the recovery began. That term's leader may still count acks from before
   * the loss, but leaders of later terms don't.
   */
  readonly startTerm: number;
  /** The tick from which the wait for an unconfirmed log tail counts. */
  startTick: number;
  /** A random id for this recovery, so that replies to an earlier one are ignored. */
  readonly context: number;
  /** The term of the leader that has set the recovery goal `index`, or 0 until one has. */
  term: number;
  /**
   * The recovery goal: the replica has recovered once it durably holds the leader's log up to this
   * index. 0 until a leader has replied.
   */
  index: number;
}

/** The state of one Raft replica, and the output that it has not handed out yet. */
export interface RaftCore {
  config: RaftConfig;
  readonly self: ServerId;
  /** The sets of voters that each need a majority: 2 in a joint membership, otherwise 1. */
  voterSets: VoterSets;
  readonly log: RaftLog;

  role: RaftRole;
  term: number;
  vote: ServerId;
  leader: ServerId;

  /**
   * The election timer: ticks since it was last reset. The replica campaigns when it reaches
   * `candidacyTicks`.
   */
  candidacyElapsed: number;
  /** The current randomized election timeout, or the delay until a pre-vote is retried. */
  candidacyTicks: number;
  /**
   * Extra ticks to wait while peers are known to be slow. They are added to the election timeout of
   * a follower that has a leader, and to the leader's CheckQuorum interval.
   */
  adaptiveTicks: number;
  /**
   * Ticks since a leader was last heard. Candidates are refused while it is below
   * `voteRefusalTicks`. Unlike the election timer, it is not reset by granting a vote.
   */
  leaderElapsed: number;
  /**
   * Pre-vote rounds since the last message from a leader or the last candidacy. Drives the
   * exponential backoff of retries.
   */
  preVoteAttempts: number;
  readonly votes: Map<ServerId, boolean>;

  /**
   * The leader's replication state for each member, itself included, and for removed members until
   * they can know of their removal. Sorted by id, which is the order of sending. Empty in other
   * roles.
   */
  progress: Progress[];
  /**
   * The index of the empty entry with which this leader began its term. All entries from it on are
   * of that term.
   */
  termStart: number;
  /**
   * The leader's last index at the previous check of its city (region). If the city's replicas
   * alone can commit it by the next check, `cityKeepsUp` is set.
   */
  cityDueIndex: number;
  /**
   * Whether replicas in the leader's own city (region) commit quickly enough without remote ones.
   */
  cityKeepsUp: boolean;
  quorumElapsed: number;
  uncommittedBytes: number;
  /** The server that leadership is being transferred to, or 0. */
  transferee: ServerId;
  transferElapsed: number;
  /** Whether the leader postpones leaving a committed joint membership (see `Raft.holdJoint`). */
  holdsJoint: boolean;
  readsQueued: ReadRequest[];
  readRounds: ReadRound[];
  /** The number of the latest ReadIndex round. It never decreases. */
  readRound: number;

  /** Whether the replica may campaign. The caller clears this while its server is unhealthy. */
  eligible: boolean;
  /**
   * The recovery state while this replica may be missing entries that it once acknowledged, and
   * otherwise null.
   */
  recovery: LogRecovery | null;
  /** The index up to which this log is known to match that of the current term's leader. */
  matched: number;

  /**
   * Reads that were forwarded to the leader, oldest first. Each is dropped at its `deadline` tick.
   */
  readsForwarded: { readonly context: number; readonly deadline: number }[];
  ticks: number;

  sendNow: Message[];
  sendAfterDurable: Message[];
  reads: { readonly context: number; readonly index: number }[];
  readsDropped: number[];
  /** An accepted snapshot that the next output hands out for installation, or null. */
  snapshot: SnapshotMeta | null;
  recovered: boolean;
  /** The hard state that was last handed out to be written. */
  saved: HardState;
}

export function createCore(
  config: RaftConfig,
  store: LogStore,
  hard: HardState,
  applied: number,
  lost: LogLoss | null,
): RaftCore {
  // A recovering replica may have lost entries that it knew as committed.
  const commit = lost === null ? hard.commit : Math.min(hard.commit, store.lastIndex());
  const log = new RaftLog(
    store,
    config.membership,
    commit,
    applied,
    config.maxCommittedBytesPerOutput,
  );
  return {
    config,
    self: config.self,
    voterSets: voterSetsOf(log.membership),
    log,
    role: 'follower',
    term: hard.term,
    vote: hard.vote,
    leader: 0,
    candidacyElapsed: 0,
    candidacyTicks: drawCandidacyTicks(config),
    adaptiveTicks: 0,
    leaderElapsed: 0,
    preVoteAttempts: 0,
    votes: new Map(),
    progress: [],
    termStart: 0,
    cityDueIndex: 0,
    cityKeepsUp: false,
    quorumElapsed: 0,
    uncommittedBytes: 0,
    transferee: 0,
    transferElapsed: 0,
    holdsJoint: false,
    readsQueued: [],
    readRounds: [],
    readRound: 0,
    eligible: true,
    recovery: lost && newRecovery(lost, config, hard.term, config.ticks ?? 0),
    matched: 0,
    readsForwarded: [],
    ticks: config.ticks ?? 0,
    sendNow: [],
    sendAfterDurable: [],
    reads: [],
    readsDropped: [],
    snapshot: null,
    recovered: false,
    saved: hard,
  };
}

export function newRecovery(
  lost: LogLoss,
  config: RaftConfig,
  startTerm: number,
  startTick: number,
): LogRecovery {
  return { ...lost, startTerm, startTick, context: config.random(), term: 0, index: 0 };
}

export function drawCandidacyTicks(config: RaftConfig): number {
  const span = config.candidacyTicksMax - config.candidacyTicksMin + 1;
  return config.candidacyTicksMin + Math.floor((config.random() / 2 ** 32) * span);
}

export function isVoter(core: RaftCore, id: ServerId): boolean {
  return core.voterSets.some((voters) => voters.includes(id));
}

/**
 * Whether this replica may campaign. A voter whose removal is not committed may, because servers
 * that don't have the removal yet may need it as their leader. A replica that is missing part of
 * its log may not.
 */
export function isPromotable(core: RaftCore): boolean {
  const { self, log } = core;
  const votes = isVoter(core, self) || votersOf(log.committedMembership).includes(self);
  const mayLack = core.recovery !== null && !reachesHeld(core.recovery, log, log.lastIndex());
  return votes && core.eligible && (!mayLack || hasTailExpired(core)) && !log.restoring;
}

/**
 * Whether a replica with an unconfirmed log tail has waited long enough, and now votes and
 * campaigns by the log that it has.
 */
export function hasTailExpired({ recovery, ticks, config }: RaftCore): boolean {
  if (recovery?.isUnconfirmed !== true) return false;
  return ticks >= recovery.startTick + UNCONFIRMED_TIMEOUTS * config.voteRefusalTicks;
}

/**
 * Whether the log up to `index` is at least as up to date as it can have been before it lost
 * entries. False if that position is unknown.
 */
export function reachesHeld({ held }: LogRecovery, log: RaftLog, index: number): boolean {
  return held !== null && isUpToDate(log.term(index), index, held.term, held.index);
}

export function progressOf(core: RaftCore, id: ServerId): Progress | undefined {
  return core.progress.find((progress) => progress.id === id);
}

export function trace(core: RaftCore, event: TraceEvent): void {
  core.config.trace?.(event);
}

export function commitTo(core: RaftCore, index: number): boolean {
  if (!core.log.commitTo(index)) return false;
  trace(core, { kind: 'commit', self: core.self, term: core.term, index });
  return true;
}

/**
 * Whether this replica leads and has committed an entry of its own term. It must not serve reads
 * before.
 */
export function ownTermCommitted(core: RaftCore): boolean {
  return core.role === 'leader' && core.log.commit >= core.termStart;
}
