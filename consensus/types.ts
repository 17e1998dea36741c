/**
 * What goes into and out of the consensus core. Every field is a plain number, boolean or byte
 * array, so that the shell can put a message on the wire and an entry on the disk without looking
 * into either.
 *
 * For each `Output` the caller does the following, in this order:
 * 1. It sends `sendNow`, serves `reads`, and applies `committed`. Nothing of this needs to wait.
 * 2. It installs `snapshot`, if any. It writes `entries`, after it has dropped all from
 * `entries[0].index` on, and then `hardState`.
 * 3. It syncs the disk, if `mustSync`.
 * 4. It calls `raft.durable(term, index)` with `durable`, if that is not null.
 * 5. It sends `sendAfterDurable`, and passes messages to itself to `raft.step`.
 *
 * Several outputs may be in flight, but steps 2 to 5 keep their order: an output that has nothing
 * to write still waits for the earlier ones, since its messages may speak of their entries.
 */

/** Servers are 1 to 65_535, and 0 means none. */
export type ServerId = number;

export const SERVER_ID_MAX = 65_535;

/**
 * The numbers are the log format, so that none is ever used again. A membership entry holds an
 * encoded `Membership`, and state machines skip it like an empty one.
 */
export const EntryKind = { empty: 0, command: 1, membership: 2 } as const;

/** All lists ascend without repeats. All are empty at a new server that waits to be added. */
export interface Membership {
  readonly voters: readonly ServerId[];
  /**
   * While a joint change is under way, these are the voters before it, whose majority is needed
   * too.
   */
  readonly outgoing: readonly ServerId[];
  /** Learners get the log and count for nothing. None of them is a voter of either half. */
  readonly learners: readonly ServerId[];
  /** These outgoing voters become learners when the joint change ends. */
  readonly learnersNext: readonly ServerId[];
  /**
   * The registry decides on members in a log of its own, and this is the index of the decision that
   * the membership follows, or 0. A membership never follows an earlier decision than the one
   * before it.
   */
  readonly follows: number;
  /** If this is set, a commit needs members of two cities, and not only of two zones. */
  readonly inTwoCities?: true;
  /**
   * The number of the last permission to go on in one city that was used, or that must not be used
   * any more. It never falls.
   */
  readonly waiver?: number;
  /** The rule of two cities was given up by a waiver, and has not been taken up since. */
  readonly isWaived?: true;
}

/** The log may start after `index`, where a snapshot holds the state. */
export interface SnapshotMark {
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
  /** The membership as of `index`. */
  readonly membership: Membership;
}

/** Nobody changes an entry, nor the bytes of `payload`. */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** Logs are compared by the term of their last entry first, then by its index. */
export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/** The hard state must survive a crash beside the log. `commit` alone may be behind after one. */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId;
  readonly commit: number;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

interface Envelope {
  readonly from: ServerId;
  readonly to: ServerId;
  /**
   * The sender's term. A `preVote` and the `preVoteReply` that grants it carry the term of the
   * campaign.
   */
  readonly term: number;
}

/** A pre-vote asks whether a voter would vote for the sender, and changes nothing at the voter. */
export interface PreVote extends Envelope {
  readonly type: 'preVote';
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface PreVoteReply extends Envelope {
  readonly type: 'preVoteReply';
  readonly granted: boolean;
}

export interface Vote extends Envelope {
  readonly type: 'vote';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /**
   * A leader has asked for this campaign by a transfer, so that voters must not refuse it for that
   * leader's sake.
   */
  readonly forced: boolean;
}

export interface VoteReply extends Envelope {
  readonly type: 'voteReply';
  readonly granted: boolean;
}

export interface Append extends Envelope {
  readonly type: 'append';
  /** The entry before `entries[0]` has this index and term. */
  readonly prevIndex: number;
  readonly prevTerm: number;
  /**
   * The leader's commit counts at the follower only as far as this message shows that the logs are
   * equal.
   */
  readonly commit: number;
  readonly entries: readonly Entry[];
}

export interface AppendReply extends Envelope {
  readonly type: 'appendReply';
  /**
   * An accepting reply names the last index that the append covered, a rejecting one the append's
   * `prevIndex`.
   */
  readonly index: number;
  readonly rejected: boolean;
  /**
   * A rejecting reply names the greatest index and term of the follower's log that may match.
   * Others carry 0.
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  /** The leader names no more than the follower is known to hold. */
  readonly commit: number;
  /** The reply echoes the number of the latest round of reads, or 0. */
  readonly readContext: number;
}

export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeatReply';
  readonly readContext: number;
}

/** The leader tells the transferee to campaign at once, without pre-votes. */
interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}

/** A follower asks the leader from which index on it may answer a read. */
export interface Read extends Envelope {
  readonly type: 'read';
  readonly context: number;
}

export interface ReadReply extends Envelope {
  readonly type: 'readReply';
  readonly context: number;
  readonly index: number;
}

/**
 * The leader sends a snapshot where it has compacted the next entry. The message is an offer to the
 * shell, which fetches the books and then steps it with the mark that it got.
 */
export interface Snapshot extends Envelope {
  readonly type: 'snapshot';
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly logTerm: number;
  readonly membership: Membership;
}

/**
 * A follower has lost entries after `index` that it had acknowledged, and asks the leader how far
 * it must be whole.
 */
export interface Recover extends Envelope {
  readonly type: 'recover';
  readonly context: number;
  readonly index: number;
}

export interface RecoverReply extends Envelope {
  readonly type: 'recoverReply';
  readonly context: number;
  /** The leader's last index. */
  readonly index: number;
}

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | TimeoutNow
  | Read
  | ReadReply
  | Snapshot
  | Recover
  | RecoverReply;

/**
 * The core reads the log here, and the shell writes it from `Output.entries`. Ranges are half open:
 * [lo, hi). The core reads an entry only once it is durable, so that entries may show here earlier.
 */
export interface LogStore {
  /** A new log begins at 1. */
  firstIndex(): number;
  /** An empty log ends at `firstIndex() - 1`. */
  lastIndex(): number;
  /** The term is known from `firstIndex() - 1` to `lastIndex()`, and 0 for index 0. */
  term(index: number): number;
  /**
   * Returns the first entries of [lo, hi) that have `maxBytes` of payload together, but at least
   * one if lo < hi.
   */
  entries(lo: number, hi: number, maxBytes: number): Entry[];
  /** The membership as of `firstIndex() - 1`, or null for a log that began empty. */
  startMembership(): Membership | null;
  /**
   * All membership entries that the log holds, ascending. The core reads them at the start only.
   */
  memberships(): readonly Entry[];
  /**
   * The newest state that a follower can be given, or null if there is none now. It reaches
   * `firstIndex() - 1` at least, and only what is applied.
   */
  snapshot(): SnapshotMark | null;
}

/** The caller's duties for an output are listed at the top of `types.ts`. */
export interface Output {
  readonly sendNow: readonly Message[];
  /**
   * The snapshot replaces the state and all entries held before, so that the log starts after it.
   * It is written before `entries` and `hardState`, and durable with them.
   */
  readonly snapshot: SnapshotMark | null;
  /** The entries to write have no gaps between them. */
  readonly entries: readonly Entry[];
  /** Null unless term, vote or commit have changed. */
  readonly hardState: HardState | null;
  /** Entries, a snapshot, a new term and a new vote need a sync. A new commit alone needs none. */
  readonly mustSync: boolean;
  /** The shell passes this to `Raft.durable` once this output and all before it are on disk. */
  readonly durable: { readonly term: number; readonly index: number } | null;
  readonly sendAfterDurable: readonly Message[];
  /** The entries to apply next, in order. Each comes once, after it is durable here. */
  readonly committed: readonly Entry[];
  /** A read may be served once its index is applied. */
  readonly reads: readonly { readonly context: number; readonly index: number }[];
  /** No answer can come any more for these reads, so that the caller must ask again. */
  readonly readsDropped: readonly number[];
  /**
   * A recovering replica is whole again, which the shell must note durably before the next start.
   */
  readonly recovered: boolean;
}

/** Each code exists because a caller acts differently on it. */
export type Refusal =
  | { readonly refused: 'not_leader'; readonly leader: ServerId }
  | { readonly refused: 'transferring' }
  | { readonly refused: 'quota_exceeded' }
  /** A leader that is not a voter any more only brings its own removal to an end. */
  | { readonly refused: 'removed' }
  /** An earlier change, or the first entry of this leader's term, is not committed yet. */
  | { readonly refused: 'change_in_flight' }
  | { readonly refused: 'membership_invalid'; readonly reason: string };

/** Tests and the simulator check the trace, in which events stand as they happened. */
export type TraceEvent =
  | {
      readonly kind: 'role';
      readonly self: ServerId;
      readonly role: Role;
      readonly term: number;
      readonly leader: ServerId;
    }
  | {
      readonly kind: 'vote';
      readonly self: ServerId;
      readonly term: number;
      readonly candidate: ServerId;
    }
  | {
      readonly kind: 'truncate';
      readonly self: ServerId;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly kind: 'commit';
      readonly self: ServerId;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly kind: 'membership';
      readonly self: ServerId;
      readonly term: number;
      /** The entry or the snapshot at this index brought the membership. */
      readonly index: number;
      readonly membership: Membership;
    }
  | {
      readonly kind: 'restore';
      readonly self: ServerId;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly kind: 'recovered';
      readonly self: ServerId;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly kind: 'needsSnapshot';
      readonly self: ServerId;
      readonly term: number;
      readonly peer: ServerId;
    };

export interface RaftConfig {
  readonly self: ServerId;
  /**
   * This membership counts while the log holds none. With empty lists the replica waits to be
   * added.
   */
  readonly membership: Membership;
  /**
   * Any number may stand for a zone, and `UNKNOWN_ZONE` for that of an unknown server. A commit
   * needs acks of two zones where the voters have two.
   */
  readonly zoneOf: (server: ServerId) => number;
  /**
   * Cities are numbered as zones are. They count for a commit where the membership says
   * `inTwoCities`, and a peer of another city gets fewer appends while no commit needs it.
   */
  readonly cityOf: (server: ServerId) => number;
  /** A leader sends heartbeats every 10 ticks, which are 50 ms. */
  readonly heartbeatTicks: number;
  /**
   * A voter refuses candidates while it heard a leader less than this many ticks ago, and a leader
   * checks as often that it hears a quorum. All voters have the same value: 60.
   */
  readonly voteRefusalTicks: number;
  /**
   * The candidacy timeout, which others call election timeout, is drawn anew each time between
   * these two. Servers of the leader's city have 64 to 80, remote ones 200 to 260. The least must
   * be above `voteRefusalTicks`, or survivors would refuse each other.
   */
  readonly candidacyTicksMin: number;
  readonly candidacyTicksMax: number;
  /**
   * A refused or unanswered pre-vote is repeated after about one round trip between cities, which
   * is 8, then after twice that, up to the candidacy timeout.
   */
  readonly preVoteRetryTicks: number;
  /** An append holds so many bytes of entries, usually 1 MiB, but at least one entry. */
  readonly maxAppendBytes: number;
  /**
   * Appends with entries that a peer has not acknowledged yet are bounded by count and by bytes.
   */
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
  /** A peer that lacks committed entries has no more than this many bytes in flight. */
  readonly maxCatchUpBytes: number;
  /** This many bytes may be proposed and not committed. */
  readonly maxUncommittedBytes: number;
  /** This many bytes may be committed and not applied. */
  readonly maxCommittedBytesPerOutput: number;
  /**
   * If this is set, followers learn that a command is committed with the next append or heartbeat,
   * and not by a message of its own. That saves half of the messages where commands come singly.
   */
  readonly delaysCommits?: boolean;
  /** Ticks count on from this number. Groups whose counts are equal send their heartbeats together. */
  readonly ticks?: number;
  /** Returns an even uint32 from a seed of the caller's. */
  readonly random: () => number;
  readonly trace?: (event: TraceEvent) => void;
}
