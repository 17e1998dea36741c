import type { Heartbeat, HeartbeatReply, Message, ServerId } from '../../../consensus/types.ts';

/**
 * All messages between servers; proto/evenkeel/v1/peer.proto says the same of the wire. Byte arrays
 * are never changed once sent, so senders and receivers may share them.
 */
export type PeerMessage =
  | RaftMessage
  | EnvelopeMessage
  | RequestMessage
  | ReplyMessage
  | RelayMessage
  | SnapshotMessage;

/**
 * A consensus message of one unit's group. Heartbeats and their replies travel in envelopes
 * instead.
 */
export interface RaftMessage {
  readonly type: 'raft';
  readonly unit: number;
  readonly message: Exclude<Message, Heartbeat | HeartbeatReply>;
}

/** Each group takes this many numbers in an envelope's list. */
export const BEAT_NUMBERS = 4;
export const ACK_NUMBERS = 3;

/**
 * One message with the heartbeats of all groups. Each server sends one to every peer with each
 * heartbeat, whatever it leads, and at once for a round of reads.
 */
export interface EnvelopeMessage {
  readonly type: 'envelope';
  /** The epoch changes with each process of the sender. */
  readonly epoch: number;
  /**
   * The sender's monotonic clock in us, which the receiver echoes. A mere answer has 0
   * here, and is not answered.
   */
  readonly sentUs: number;
  /** `sentUs` of the envelope that this one answers, plus the time since that came; 0 for none. */
  readonly echoUs: number;
  /** The sender's wall clock, in ms since 1970. */
  readonly wallMs: number;
  /** How far the sender's log is durable, as `Log.promisedEnd` counts. */
  readonly logEnd: number;
  /** True if the sender's disk, event loop or clock could not be relied on lately. */
  readonly isUnhealthy: boolean;
  /** The longest recent stall of the sender's disk or event loop, in whole ms. */
  readonly stoodMs: number;
  /** The newest rules that the sender can apply (Release). */
  readonly ruleVersion: number;
  /** True if the sender has no memory for more accounts. Only refused releases leave this out. */
  readonly isMemoryFull?: boolean;
  /** True if it has none for those of running loans either. This needs RuleVersion.memoryReserve. */
  readonly isReserveSpent?: boolean;
  /** Each heartbeat is four numbers: unit, term, commit and read context. */
  readonly beats: readonly number[];
  /** Each reply to a heartbeat is three numbers: unit, term and read context. */
  readonly acks: readonly number[];
}

export const RequestKind = {
  /**
   * The body holds sub-batches (ledger/layout.ts), one after the other, to be proposed in this
   * order.
   */
  propose: 1,
  /** The body holds account ids of four words each. */
  lookupAccounts: 2,
  /** The body holds transfer ids of four words each. */
  lookupTransfers: 3,
  /**
   * The body holds transfer ids of four words each. The answer has a word for each id
   * (locateTransfers in reads/look-ups.ts).
   */
  locateTransfers: 5,
  /**
   * The body holds the refs of requests that nobody waits for any more, a word each. There is no
   * answer.
   */
  cancel: 6,
  /**
   * The body of accountTransfers, queryTransfers and queryAccounts is a filter (reads/filter.ts).
   */
  accountTransfers: 4,
  queryTransfers: 16,
  queryAccounts: 17,
  /** The body has BALANCE_QUERY_WORDS words (reads/account-balance.ts). */
  accountBalance: 18,
  /** The body has CROSSINGS_QUERY_WORDS words (unit/open-crossings.ts). */
  openCrossings: 19,
  /** The body has SEAL_QUERY_WORDS words (reads/seal.ts). */
  seal: 20,
  /** Asks for the unit's members. There is no body; the answer is a MembersReport as JSON. */
  members: 21,
  /** The body is a step of a consistent read (reads/consistent-reads.ts). */
  consistent: 22,
  /** The body holds keys of NOTE_KEY_WORDS each, and the answer the packed notes found. */
  notes: 23,
  /** Asks which rules the unit follows. There is no body; the answer is one word. */
  rules: 24,
  /** The body is a query of reads/old-notes.ts. */
  oldNotes: 25,
  /**
   * Proposes one sub-batch, and asks for partial results. Once the sender has some, it repeats the
   * request without a body, so that nothing is tried again whose caller has its answer.
   */
  bundle: 26,
  /**
   * Asks the registry to add a ledger. The body is the ledger; the answer is a LedgerOutcome and
   * the ledger that is there (registry/request.ts).
   */
  createLedger: 32,
  /** Asks the registry for all ledgers. There is no body. */
  listLedgers: 33,
  /**
   * Asks the registry to change the cluster. The body is a ClusterChange as JSON
   * (registry/request.ts); the answer is empty, or a ChangeRefusal.
   */
  changeCluster: 34,
  /** Asks the registry to change rights: an AccessRequest, answered by an AccessOutcome, as JSON. */
  changeAccess: 35,
  /** Asks the registry to change the layout: a LayoutRequest, answered by a LayoutAnswer, as JSON. */
  changeLayout: 36,
  /** Asks the registry to store a ClusterHorizon, as JSON. The answer is null or a HorizonRefusal. */
  changeHorizon: 37,
  /** Tells the registry a FeedReport, as JSON. The answer is as for `changeHorizon`. */
  reportFeed: 38,
} as const;

/**
 * A request to the leader of a unit. It is sent again, perhaps to another server, if it is refused
 * or not answered.
 */
export interface RequestMessage {
  readonly type: 'request';
  readonly unit: number;
  readonly kind: number;
  /**
   * The sender's process, so that a restarted sender does not take an answer to its predecessor.
   */
  readonly epoch: number;
  /**
   * A u32 that names the request. The sub-batches of a propose are named ref, ref + 1 and so on.
   */
  readonly ref: number;
  readonly body: Uint8Array;
}

export const ReplyOutcome = {
  /** The body holds the results. */
  done: 0,
  /** Nothing was done; ask `leader`, or any server if that is 0. */
  notLeader: 1,
  /** Leadership was lost meanwhile, so the request may or may not have been done. */
  unknown: 2,
  /** Nothing was done, because the unit's queue is full. */
  overloaded: 3,
  /** Nothing was done, because the leader's disk is full and no other server could take over. */
  diskFull: 4,
  /** The body holds a bundle's results so far, with `crossing_opened` for the rest. More follows. */
  partial: 5,
} as const;

/** A reply of outcome `done` answers one ref; any other answers `count` consecutive refs alike. */
export interface ReplyMessage {
  readonly type: 'reply';
  readonly unit: number;
  /** The request's epoch comes back. */
  readonly epoch: number;
  readonly ref: number;
  readonly count: number;
  readonly outcome: number;
  readonly leader: ServerId;
  /**
   * If the outcome is `done`, a propose gets results of RESULT_WORDS or RESULT_WITH_BALANCES_WORDS
   * each, and a read gets rows.
   */
  readonly body: Uint8Array;
}

/**
 * A request or reply that goes from one server to another through a third, because the line between
 * the two is cut.
 */
export interface RelayMessage {
  readonly type: 'relay';
  readonly from: ServerId;
  readonly to: ServerId;
  readonly message: RequestMessage | ReplyMessage;
}

export const SnapshotKind = {
  /**
   * Asks the sender of the books for a copy. The body is the state that the receiver has already
   * (state-text.ts).
   */
  open: 1,
  /** Answers `open`. The body is the state that is copied. */
  opened: 2,
  /** Tells the sender that chunks below `sequence` have arrived. */
  next: 3,
  /**
   * Asks the sender for all chunks from `sequence` on once more, because nothing has come for a
   * while.
   */
  again: 4,
  /** The body holds rows of a table. */
  chunk: 5,
  /** Tells the receiver that there are `sequence` chunks. */
  end: 6,
  /** Tells the receiver that there is no copy. The body gives the reason for people. */
  refused: 7,
  /** Tells the sender that the copy is complete or given up. */
  close: 8,
  /**
   * These two find out whether a copy is needed (unit/comparison.ts). The body has the index of an
   * entry and the sender's fingerprint after it, as doubles.
   */
  compare: 9,
  compared: 10,
} as const;

/** A step in copying a unit's books to a replica that lags too far for the log (catch-up/). */
export interface SnapshotMessage {
  readonly type: 'copy';
  readonly unit: number;
  readonly kind: number;
  /** The receiver of the books chooses this u32. */
  readonly session: number;
  /** Chunks are numbered from 0. */
  readonly sequence: number;
  /** A chunk names its SnapshotTable here. */
  readonly table: number;
  /** A chunk, and the end, carry the CRC-32 of the bodies of all chunks so far. */
  readonly crc: number;
  readonly body: Uint8Array;
}

/** Each lane has a connection of its own, so that heartbeats never queue behind bulk data. */
export type Lane = 'control' | 'bulk';

export function laneOf(message: PeerMessage): Lane {
  if (message.type === 'envelope') return 'control';
  if (message.type !== 'raft') return 'bulk';
  const type = message.message.type;
  return type === 'append' || type === 'appendReply' ? 'bulk' : 'control';
}
