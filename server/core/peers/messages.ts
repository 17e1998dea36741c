import type { Heartbeat, HeartbeatReply, Message, ServerId } from '../../../consensus/types.ts';

/**
 * Any message between servers. proto/evenkeel/v1/peer.proto defines the wire format. Byte arrays
 * are never modified once sent, so sender and receiver may share them.
 */
export type PeerMessage =
  | RaftMessage
  | EnvelopeMessage
  | RequestMessage
  | ReplyMessage
  | RelayMessage
  | SnapshotMessage;

/**
 * A Raft message of one unit's group, except heartbeats and their replies, which travel in an
 * EnvelopeMessage.
 */
export interface RaftMessage {
  readonly type: 'raft';
  readonly unit: number;
  readonly message: Exclude<Message, Heartbeat | HeartbeatReply>;
}

/** Numbers per heartbeat in `EnvelopeMessage.beats`. */
export const BEAT_NUMBERS = 4;
export const ACK_NUMBERS = 3;

/**
 * The coalesced heartbeats of all Raft groups, with the sender's health. Each server sends one to
 * every peer per heartbeat interval, even if it leads nothing, and at once for a ReadIndex round.
 */
export interface EnvelopeMessage {
  readonly type: 'envelope';
  /** Identifies the sender's process, and changes when it restarts. */
  readonly epoch: number;
  /**
   * The sender's monotonic clock in µs, which the receiver echoes. 0 in an envelope with only
   * replies, which is not echoed.
   */
  readonly sentUs: number;
  /**
   * `sentUs` of the envelope being echoed, plus the time since it arrived. 0 if nothing is echoed.
   */
  readonly echoUs: number;
  /** The sender's wall clock, in ms since 1970. */
  readonly wallMs: number;
  /** The position up to which the sender's log is durable (`Log.promisedEnd`). */
  readonly logEnd: number;
  /**
   * Whether the sender has recently had a health problem, such as a stalled disk or a wrong clock.
   */
  readonly isUnhealthy: boolean;
  /** The longest recent stall of the sender's disk or event loop, in whole ms. */
  readonly stoodMs: number;
  /** The newest cluster version that the sender supports. */
  readonly ruleVersion: number;
  /**
   * Whether the sender has no memory for more accounts. Only releases that are too old to connect
   * omit it.
   */
  readonly isMemoryFull?: boolean;
  /**
   * Whether the sender has also used up its memory reserve for the accounts of running loans. Set
   * only from RuleVersion.memoryReserve on.
   */
  readonly isReserveSpent?: boolean;
  /** The heartbeats, 4 numbers each: unit, term, commit index and ReadIndex context. */
  readonly beats: readonly number[];
  /** The heartbeat replies, 3 numbers each: unit, term and ReadIndex context. */
  readonly acks: readonly number[];
}

export const RequestKind = {
  /**
   * Proposes writes. The body holds consecutive sub-batches (ledger/layout.ts), in the order to
   * propose them.
   */
  propose: 1,
  /** Looks up accounts. The body holds their ids, 4 words each. */
  lookupAccounts: 2,
  /** Looks up transfers. The body holds their ids, 4 words each. */
  lookupTransfers: 3,
  /**
   * Asks which unit owns each of some transfers. The body holds their ids, 4 words each, and the
   * response one word per id (reads/look-ups.ts).
   */
  locateTransfers: 5,
  /**
   * Cancels requests that nobody waits for any more. The body holds their refs, one word each.
   * There is no response.
   */
  cancel: 6,
  /**
   * Reads a page of an account's transfers. The body is a filter (reads/filter.ts), as it is for
   * `queryTransfers` and `queryAccounts`.
   */
  accountTransfers: 4,
  queryTransfers: 16,
  queryAccounts: 17,
  /**
   * Reads an account's balance. The body has BALANCE_QUERY_WORDS words (reads/account-balance.ts).
   */
  accountBalance: 18,
  /**
   * Lists the unit's unfinished cross-unit transfers. The body has CROSSINGS_QUERY_WORDS words
   * (unit/open-crossings.ts).
   */
  openCrossings: 19,
  /**
   * Reads the unit's epoch seal (balance snapshot). The body has SEAL_QUERY_WORDS words
   * (reads/seal.ts).
   */
  seal: 20,
  /**
   * Asks for the unit's Raft membership. There is no body; the response is a MembersReport as JSON.
   */
  members: 21,
  /**
   * One step of a read that is consistent across units. reads/consistent-reads.ts defines the body.
   */
  consistent: 22,
  /**
   * Looks up transfer notes. The body holds keys of NOTE_KEY_WORDS each, and the response the
   * packed notes found.
   */
  notes: 23,
  /** Asks for the unit's cluster version. There is no body; the response is one word. */
  rules: 24,
  /**
   * Finds the notes that the unit still stores for archived transfers. reads/old-notes.ts defines
   * the body.
   */
  oldNotes: 25,
  /**
   * Proposes one sub-batch of coalesced, independent transfers, and asks for partial results. Once
   * the sender has some, it resends the request without a body, so that no transfer is retried
   * whose caller already has a result.
   */
  bundle: 26,
  /**
   * Asks the registry to add a ledger. The body is the ledger; the response is a LedgerOutcome and
   * the stored ledger (registry/request.ts).
   */
  createLedger: 32,
  /** Asks the registry for all ledgers. There is no body. */
  listLedgers: 33,
  /**
   * Asks the registry to change the cluster. The body is a ClusterChange as JSON
   * (registry/request.ts); the response is empty, or a ChangeRefusal.
   */
  changeCluster: 34,
  /**
   * Asks the registry to change access rights. The body is an AccessRequest and the response an
   * AccessOutcome, both as JSON.
   */
  changeAccess: 35,
  /**
   * Asks the registry to change unit placements or the commit rule. The body is a LayoutRequest and
   * the response a LayoutResponse, both as JSON.
   */
  changeLayout: 36,
  /**
   * Asks the registry to store an archive horizon: a ClusterHorizon, as JSON. The response is null
   * or a HorizonRefusal.
   */
  changeHorizon: 37,
  /**
   * Reports a change feed's progress to the registry: a FeedReport, as JSON. The response is null
   * or a HorizonRefusal.
   */
  reportFeed: 38,
} as const;

/**
 * A request to a unit's leader. It is resent, perhaps to another server, if it is refused or times
 * out.
 */
export interface RequestMessage {
  readonly type: 'request';
  readonly unit: number;
  readonly kind: number;
  /**
   * Identifies the sender's process, so that a restarted sender ignores replies to its previous
   * process.
   */
  readonly epoch: number;
  /**
   * The request's id within the sender's process (u32). The sub-batches of a proposal have the ids
   * ref, ref + 1 and so on.
   */
  readonly ref: number;
  readonly body: Uint8Array;
}

export const ReplyOutcome = {
  /** The body holds the results. */
  done: 0,
  /** Nothing was done. Retry at `leader`, or at any server if that is 0. */
  notLeader: 1,
  /** Leadership was lost meanwhile, so the request may or may not have been done. */
  unknown: 2,
  /** Nothing was done, because the unit's queue is full. */
  overloaded: 3,
  /** Nothing was done, because the leader's disk is full and no other server could take over. */
  diskFull: 4,
  /**
   * The body holds a coalesced request's results so far, with `crossing_opened` for the unfinished
   * transfers. Another reply follows.
   */
  partial: 5,
} as const;

/**
 * The reply to a RequestMessage. The outcome `done` covers one ref; any other outcome applies to
 * `count` consecutive refs.
 */
export interface ReplyMessage {
  readonly type: 'reply';
  readonly unit: number;
  /** The `epoch` of the request, which identifies the requester's process. */
  readonly epoch: number;
  readonly ref: number;
  readonly count: number;
  readonly outcome: number;
  readonly leader: ServerId;
  /**
   * With the outcome `done`: a proposal's results (RESULT_WORDS or RESULT_WITH_BALANCES_WORDS
   * each), or a read's rows.
   */
  readonly body: Uint8Array;
}

/**
 * A request or reply that is forwarded by a third server, because the link between `from` and `to`
 * is down.
 */
export interface RelayMessage {
  readonly type: 'relay';
  readonly from: ServerId;
  readonly to: ServerId;
  readonly message: RequestMessage | ReplyMessage;
}

export const SnapshotKind = {
  /**
   * Requests a part of a snapshot. The body is the state that the receiver already has
   * (state-text.ts).
   */
  open: 1,
  /** Responds to `open`. The body is the state of the books that are being sent. */
  opened: 2,
  /** Acknowledges the chunks below `sequence`. */
  next: 3,
  /**
   * Asks the sender to resend all chunks from `sequence` on, because nothing has arrived for a
   * while.
   */
  again: 4,
  /** The body holds rows of a table. */
  chunk: 5,
  /** Ends a part of a snapshot. `sequence` is its number of chunks. */
  end: 6,
  /** Refuses or aborts a snapshot. The body is the reason, as text. */
  refused: 7,
  /** Tells the sender that the part is complete or abandoned. */
  close: 8,
  /**
   * Asks a replica to compare results, to detect divergence (unit/comparison.ts). The body has an
   * entry's index and the sender's fingerprint after it, as doubles.
   */
  compare: 9,
  /** Responds to `compare`, with the index and the responder's fingerprint. */
  compared: 10,
} as const;

/**
 * A message of the protocol that sends a snapshot of a unit's books to a lagging or corrupt replica
 * (catch-up/).
 */
export interface SnapshotMessage {
  readonly type: 'copy';
  readonly unit: number;
  readonly kind: number;
  /** Id of this part's transfer (u32), chosen by the snapshot's receiver. */
  readonly session: number;
  /** A chunk number, counted from 0. Its meaning depends on `kind`. */
  readonly sequence: number;
  /** In a chunk: the SnapshotTable that its rows belong to. */
  readonly table: number;
  /** In `chunk` and `end` messages: the running CRC-32 of the bodies of all chunks so far. */
  readonly crc: number;
  readonly body: Uint8Array;
}

/**
 * The traffic class of a message between servers. Each has its own connection, so that heartbeats
 * never queue behind bulk data.
 */
export type Lane = 'control' | 'bulk';

export function laneOf(message: PeerMessage): Lane {
  if (message.type === 'envelope') return 'control';
  if (message.type !== 'raft') return 'bulk';
  const type = message.message.type;
  return type === 'append' || type === 'appendReply' ? 'bulk' : 'control';
}
