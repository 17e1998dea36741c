/**
 * The inputs and outputs of the Raft library. Every field is a plain number, boolean or byte array,
 * so that the caller can send a message or store an entry without interpreting it.
 */

/** A server's id, from 1 to 65_535. 0 means none. */
export type ServerId = number;

export const SERVER_ID_MAX = 65_535;

/**
 * The kinds of log entry. The numbers are stored in the log, so none may be reused. A membership
 * entry holds an encoded `Membership`, and state machines skip it like an empty one.
 */
export const EntryKind = { empty: 0, command: 1, membership: 2 } as const;

/**
 * The configuration of a Raft group. All lists are ascending, without duplicates. All are empty at
 * a new server that is waiting to be added.
 */
export interface Membership {
  readonly voters: readonly ServerId[];
  /** During joint consensus, the old voters, whose majority is needed too. Otherwise empty. */
  readonly outgoing: readonly ServerId[];
  /** Servers that receive the log but don't vote. None of them is in `voters` or `outgoing`. */
  readonly learners: readonly ServerId[];
  /** The outgoing voters that become learners when the joint change ends. */
  readonly learnersNext: readonly ServerId[];
  /**
   * The log index, in the cluster registry (the metadata group), of the decision that this
   * membership implements, or 0. It never decreases from one membership to the next.
   */
  readonly follows: number;
  /** Set if a commit must be stored in two cities (regions), and not only in two zones. */
  readonly inTwoCities?: true;
  /**
   * The number of the last waiver (a permission to commit in one city only) that was used or
   * invalidated. It never decreases.
   */
  readonly waiver?: number;
  /** Set while the two-city commit rule is suspended by a waiver from the tie-breaker. */
  readonly isWaived?: true;
}

/**
 * A snapshot's metadata. The snapshot holds the state up to `index`, so the log may start after it.
 */
export interface SnapshotMeta {
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
  /** The membership as of `index`. */
  readonly membership: Membership;
}

/** A Raft log entry. It is immutable, including the bytes of `payload`. */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** The end of a log. Positions are compared by term first, then by index. */
export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/**
 * The state that is persisted beside the log. Term and vote must survive a crash, but `commit` may
 * be stale after one.
 */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId;
  readonly commit: number;
}

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

interface Envelope {
  readonly from: ServerId;
  readonly to: ServerId;
  /**
   * The sender's term. A `preVote` and the `preVoteReply` that grants it carry the term of the
   * campaign.
   */
  readonly term: number;
}

/**
 * A pre-vote request: asks whether a voter would vote for the sender, and changes nothing at the
 * voter.
 */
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
   * Whether the election is deliberate, as in a leadership transfer, so that voters must not refuse
   * it because they hear a leader.
   */
  readonly forced: boolean;
}

export interface VoteReply extends Envelope {
  readonly type: 'voteReply';
  readonly granted: boolean;
}

export interface Append extends Envelope {
  readonly type: 'append';
  /** The index of the entry before `entries[0]`. `prevTerm` is its term. */
  readonly prevIndex: number;
  readonly prevTerm: number;
  /**
   * The leader's commit index. The follower adopts it only as far as this message proves that the
   * logs match.
   */
  readonly commit: number;
  readonly entries: readonly Entry[];
}

export interface AppendReply extends Envelope {
  readonly type: 'appendReply';
  /** If accepted, the last index that the append covered. If rejected, the append's `prevIndex`. */
  readonly index: number;
  readonly rejected: boolean;
  /**
   * If rejected, the highest index at which the follower's log may match, and `hintTerm` is its
   * term. Otherwise both are 0.
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  /** The leader's commit index, capped at what the follower is known to hold. */
  readonly commit: number;
  /** The number of the latest ReadIndex round, or 0 if no read is waiting. The reply echoes it. */
  readonly readContext: number;
}

export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeatReply';
  readonly readContext: number;
}

/** A leader's request that the receiver campaign at once, without pre-vote. */
interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}

/** A follower's request for the index at which it may serve a linearizable read. */
export interface ReadIndex extends Envelope {
  readonly type: 'read';
  readonly context: number;
}

export interface ReadIndexReply extends Envelope {
  readonly type: 'readReply';
  readonly context: number;
  readonly index: number;
}

/**
 * A leader's offer of a snapshot, sent when the peer's next entry is compacted. It has only
 * metadata: the receiving server fetches the data, and then steps the message with the metadata of
 * what it got.
 */
export interface Snapshot extends Envelope {
  readonly type: 'snapshot';
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly logTerm: number;
  readonly membership: Membership;
}

/**
 * A follower's report that it has lost entries after `index` that it may have acknowledged. It asks
 * the leader how far it must catch up.
 */
export interface RecoverRequest extends Envelope {
  readonly type: 'recover';
  readonly context: number;
  readonly index: number;
}

export interface RecoverReply extends Envelope {
  readonly type: 'recoverReply';
  readonly context: number;
  /** The leader's last index, up to which the follower must restore its log. */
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
  | ReadIndex
  | ReadIndexReply
  | Snapshot
  | RecoverRequest
  | RecoverReply;

/**
 * Read access to the stored log, which the caller writes from `RaftOutput.entries`. Ranges are half
 * open: [lo, hi). An entry is read only once it was reported durable, so the store may expose it
 * earlier.
 */
export interface LogStore {
  /** Returns the first index that is not compacted. A new log begins at 1. */
  firstIndex(): number;
  /** Returns the last index, which is `firstIndex() - 1` for an empty log. */
  lastIndex(): number;
  /**
   * Returns the term of the entry at `index`, from `firstIndex() - 1` to `lastIndex()`. It is 0 for
   * index 0.
   */
  term(index: number): number;
  /**
   * Returns the first entries of [lo, hi) with at most `maxBytes` of payload in total, but at least
   * one if lo < hi.
   */
  entries(lo: number, hi: number, maxBytes: number): Entry[];
  /** Returns the membership as of `firstIndex() - 1`, or null for a log that began empty. */
  startMembership(): Membership | null;
  /** Returns all membership entries in the log, ascending. It is called only at startup. */
  memberships(): readonly Entry[];
  /**
   * Returns the metadata of the newest snapshot for a follower, or null if there is none now. Its
   * index is at least `firstIndex() - 1`, and at most the applied index.
   */
  snapshot(): SnapshotMeta | null;
}

/**
 * A batch of work for the caller, like etcd's `Ready`. The caller must, in this order:
 * 1. send `sendNow`, serve `reads`, and apply `committed`, none of which waits for the disk;
 * 2. install `snapshot`, if any, write `entries` after dropping all from `entries[0].index` on, and
 *    then write `hardState`;
 * 3. sync the disk, if `mustSync`;
 * 4. call `raft.durable(term, index)` with `durable`, if that is not null;
 * 5. send `sendAfterDurable`, and pass the messages to itself to `raft.step`.
 *
 * Several outputs may be in flight, but steps 2 to 5 keep their order: an output with nothing to
 * write still waits for the earlier ones, because its messages may refer to their entries.
 */
export interface RaftOutput {
  readonly sendNow: readonly Message[];
  /**
   * A snapshot to install, or null. It replaces the state and the whole log. It must be written
   * before `entries` and `hardState`, and be durable with them.
   */
  readonly snapshot: SnapshotMeta | null;
  /** Consecutive entries to write to the log. */
  readonly entries: readonly Entry[];
  /** The hard state to write, or null if term, vote and commit are unchanged. */
  readonly hardState: HardState | null;
  /**
   * Whether the write must be synced: true for entries, a snapshot, or a new term or vote, but not
   * for a new commit index alone.
   */
  readonly mustSync: boolean;
  /**
   * The arguments for `Raft.durable`, to be passed once this output and all earlier ones are on
   * disk. Null if no call is needed.
   */
  readonly durable: { readonly term: number; readonly index: number } | null;
  readonly sendAfterDurable: readonly Message[];
  /** The entries to apply next, in order. Each is handed out once, after it is durable here. */
  readonly committed: readonly Entry[];
  /** Confirmed linearizable reads. Each may be served once its `index` is applied. */
  readonly reads: readonly { readonly context: number; readonly index: number }[];
  /** The contexts of reads that will never be confirmed, which the caller must request again. */
  readonly readsDropped: readonly number[];
  /**
   * True once a replica that had lost entries has recovered them. The caller must record that
   * durably before the next start.
   */
  readonly recovered: boolean;
}

/** Why a proposal, read, leadership transfer or membership change was refused. */
export type RaftRefusal =
  | { readonly refused: 'not_leader'; readonly leader: ServerId }
  | { readonly refused: 'transferring' }
  | { readonly refused: 'quota_exceeded' }
  /** The leader is no longer a voter, and only completes its own removal. */
  | { readonly refused: 'removed' }
  /** An earlier change, or the first entry of this leader's term, is not committed yet. */
  | { readonly refused: 'change_in_flight' }
  | { readonly refused: 'membership_invalid'; readonly reason: string };

/** A state change of a replica, reported as it happens, for tests and the simulator to check. */
export type TraceEvent =
  | {
      readonly kind: 'role';
      readonly self: ServerId;
      readonly role: RaftRole;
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
      /** The index of the entry or snapshot that introduced the membership. */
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
   * The initial membership, which applies while the log holds none. With empty lists the replica
   * waits to be added.
   */
  readonly membership: Membership;
  /**
   * Returns any number that identifies the server's zone, or `UNKNOWN_ZONE`. A commit needs acks
   * from 2 zones if the voters span that many.
   */
  readonly zoneOf: (server: ServerId) => number;
  /**
   * Returns any number that identifies the server's city (region), or `UNKNOWN_ZONE`. Cities matter
   * for commits under `inTwoCities`, and a peer in another city gets fewer appends while no commit
   * needs it.
   */
  readonly cityOf: (server: ServerId) => number;
  /** The interval between a leader's heartbeats. By default 10 ticks, or 50 ms. */
  readonly heartbeatTicks: number;
  /**
   * How long after hearing a leader a voter refuses candidates, and also the leader's CheckQuorum
   * interval. It must be the same on all voters: by default 60 ticks.
   */
  readonly voteRefusalTicks: number;
  /**
   * The shortest election (candidacy) timeout. Each timeout is drawn at random up to
   * `candidacyTicksMax`: by default 64 to 80 ticks in a city that leads, and 200 to 260 in remote
   * ones. It must be above `voteRefusalTicks`, or the survivors of a leader would refuse each
   * other.
   */
  readonly candidacyTicksMin: number;
  readonly candidacyTicksMax: number;
  /**
   * The first delay before a refused or unanswered pre-vote is retried: about one round trip
   * between regions, usually 8 ticks. It doubles with each attempt, up to the election timeout.
   */
  readonly preVoteRetryTicks: number;
  /** The maximum payload of one append message. A single larger entry is still sent. */
  readonly maxAppendBytes: number;
  /** The maximum number of unacknowledged appends with entries, per peer. */
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
  /** The maximum bytes in flight to a peer that is catching up on committed entries. */
  readonly maxCatchUpBytes: number;
  /**
   * The maximum bytes that are proposed and not yet committed. Further proposals get
   * `quota_exceeded`.
   */
  readonly maxUncommittedBytes: number;
  /** The maximum bytes of committed entries that are handed out and not yet applied. */
  readonly maxCommittedBytesPerOutput: number;
  /**
   * Whether followers learn of a command's commit only with the next append or heartbeat, instead
   * of by an extra message. That halves the messages when commands come one at a time.
   */
  readonly delaysCommits?: boolean;
  /**
   * The initial tick count, by default 0. Groups with equal counts send their heartbeats together.
   */
  readonly ticks?: number;
  /** Returns a uniformly distributed uint32 from the caller's seeded generator. */
  readonly random: () => number;
  readonly trace?: (event: TraceEvent) => void;
}
