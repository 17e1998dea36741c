/**
 * `Core` is the state of one replica with its outboxes. The rules of the protocol lie in the files
 * that work on it: roles, election, replication, reads and transfer.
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
  Role,
  ServerId,
  SnapshotMark,
  TraceEvent,
} from './types.ts';

/**
 * A read waits at the leader. `from` is the leader itself or the follower that forwarded the read.
 */
export interface ReadRequest {
  readonly from: ServerId;
  readonly context: number;
}

/** One round of heartbeats confirms all these reads, which may then be served at `index`. */
interface ReadRound {
  readonly round: number;
  readonly index: number;
  readonly requests: readonly ReadRequest[];
}

/** A replica in doubt insists on `held` for so many times `voteRefusalTicks` after its start. */
const DOUBT_TIMEOUTS = 7;

export interface Loss {
  /** The log never went beyond this place. Null means that the place is unknown. */
  readonly held: LogPosition | null;
  /** The lost entries may never have been durable (recover.ts). */
  readonly isInDoubt?: boolean;
}

/** A replica that lost a part of its log remembers what it waits for. */
export interface Recovery extends Loss {
  /**
   * The leader of the term at the start may count acks from before the loss. Leaders of later terms
   * count none.
   */
  readonly startTerm: number;
  /** Each start draws another context, so that answers to an earlier start are ignored. */
  readonly context: number;
  /**
   * The replica is whole once it holds the log of the leader of `term` up to `index`. Both are 0
   * until a leader has answered.
   */
  term: number;
  index: number;
}

export interface Core {
  config: RaftConfig;
  readonly self: ServerId;
  /** A joint membership has two sets of voters, any other has one. */
  voterSets: VoterSets;
  readonly log: RaftLog;

  role: Role;
  term: number;
  vote: ServerId;
  leader: ServerId;

  /**
   * `candidacyElapsed` counts the ticks since this replica last had a reason not to campaign. It
   * campaigns after `candidacyTicks`.
   */
  candidacyElapsed: number;
  candidacyTicks: number;
  /**
   * Where peers are slow, this many ticks are added to the candidacy timeout of a follower that has
   * a leader, and to the time in which a leader must hear a quorum.
   */
  adaptiveTicks: number;
  /**
   * A voter refuses candidates for some ticks after it heard a leader. Granted votes restart the
   * candidacy timeout, but not this count.
   */
  leaderElapsed: number;
  /** Each pre-vote since a leader was last heard makes the wait for the next one longer. */
  preVoteAttempts: number;
  readonly votes: Map<ServerId, boolean>;

  /**
   * A leader keeps one entry for each member, itself included, sorted by id, and for members on
   * their way out until they can know. Messages are sent in this order. Other roles keep none.
   */
  progress: Progress[];
  /**
   * A leader begins its term with an empty entry at this index, so that all entries from here on
   * are of its term.
   */
  termStart: number;
  /** The leader's city keeps up if it can commit this index by itself at the next look. */
  cityDueIndex: number;
  cityKeepsUp: boolean;
  quorumElapsed: number;
  uncommittedBytes: number;
  /** The server that leadership is being transferred to, or 0. */
  transferee: ServerId;
  transferElapsed: number;
  /** While this is true, a leader does not end a joint membership. */
  holdsJoint: boolean;
  readsQueued: ReadRequest[];
  readRounds: ReadRound[];
  /** The number of the latest round of reads only rises. */
  readRound: number;

  /** The shell forbids to campaign while its server is sick. */
  eligible: boolean;
  /** Null unless this replica may lack entries that it once acknowledged. */
  recovery: Recovery | null;
  /** The log is known to equal that of this term's leader up to this index. */
  matched: number;

  /**
   * Reads that were forwarded to the leader count as lost from the tick `deadline` on. The oldest
   * stands first.
   */
  readsForwarded: { readonly context: number; readonly deadline: number }[];
  ticks: number;

  sendNow: Message[];
  sendAfterDurable: Message[];
  reads: { readonly context: number; readonly index: number }[];
  readsDropped: number[];
  /** The next `Output` hands out this snapshot. */
  snapshot: SnapshotMark | null;
  recovered: boolean;
  /** The hard state as the last `Output` handed it out. */
  saved: HardState;
}

export function createCore(
  config: RaftConfig,
  store: LogStore,
  hard: HardState,
  applied: number,
  lost: Loss | null,
): Core {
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
    recovery:
      lost === null
        ? null
        : { ...lost, startTerm: hard.term, context: config.random(), term: 0, index: 0 },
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

export function drawCandidacyTicks(config: RaftConfig): number {
  const span = config.candidacyTicksMax - config.candidacyTicksMin + 1;
  return config.candidacyTicksMin + Math.floor((config.random() / 2 ** 32) * span);
}

export function isVoter(core: Core, id: ServerId): boolean {
  return core.voterSets.some((voters) => voters.includes(id));
}

/**
 * Whether this replica may campaign. A voter whose removal is not committed may do so too, for
 * servers that have not got the removal may need it as their leader. A replica that lacks a part of
 * its log may not.
 */
export function isPromotable(core: Core): boolean {
  const { self, log } = core;
  const votes = isVoter(core, self) || votersOf(log.committedMembership).includes(self);
  const mayLack = core.recovery !== null && !reachesHeld(core.recovery, log, log.lastIndex());
  return votes && core.eligible && (!mayLack || hasDoubtExpired(core)) && !log.restoring;
}

export function hasDoubtExpired({ recovery, ticks, config }: Core): boolean {
  const endTick = (config.ticks ?? 0) + DOUBT_TIMEOUTS * config.voteRefusalTicks;
  return recovery?.isInDoubt === true && ticks >= endTick;
}

/** Whether a log that ends at `index` goes as far as that of this replica ever did. */
export function reachesHeld({ held }: Recovery, log: RaftLog, index: number): boolean {
  return held !== null && isUpToDate(log.term(index), index, held.term, held.index);
}

export function progressOf(core: Core, id: ServerId): Progress | undefined {
  return core.progress.find((progress) => progress.id === id);
}

export function trace(core: Core, event: TraceEvent): void {
  core.config.trace?.(event);
}

export function commitTo(core: Core, index: number): boolean {
  if (!core.log.commitTo(index)) return false;
  trace(core, { kind: 'commit', self: core.self, term: core.term, index });
  return true;
}

/** A leader must not serve reads before it has committed an entry of its own term. */
export function ownTermCommitted(core: Core): boolean {
  return core.role === 'leader' && core.log.commit >= core.termStart;
}
