import type { Heartbeat, HeartbeatReply, Message, ServerId } from '../../../consensus/types.ts';

/**
 * Any message between servers. proto/evenkeel/v1/peer.proto defines the wire format. Byte arrays
 * are never modified once sent, so sender and receiver may share them.
 */
export type PeerMessage =
  RaftMessage | EnvelopeMessage | RequestMessage | ReplyMessage | RelayMessage | SnapshotMessage;

/**
 * A Raft message of one unit's group, except heartbeats and their replies, which travel in an
 * EnvelopeMessage.
 */
export interface RaftMessage {
  readonly type: 'raft';
  readonly unit: number;
  readonly message: Exclude<Message, Heartbeat | HeartbeatReply>;
}

/**
 * Length of one Raft heartbeat in the flat array that combines a server's heartbeats: unit, term,
 * commit index and ReadIndex context.
 */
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
   * The sender's monotonic clock in µs, which the receiver echoes to measure the round trip. 0 in a
   * message with only heartbeat replies, which is not echoed.
   */
  readonly sentUs: number;
  /**
   * For measuring the round trip: the send time (`sentUs`) of the receiver's last heartbeat
   * message, plus the time for which the sender has held it. 0 if nothing is echoed.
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
   * Whether the sender, with its memory for accounts full, has also used up the reserve that lets
   * existing loans still create accounts.
   */
  readonly isReserveSpent?: boolean;
  /** The heartbeats, 4 numbers each: unit, term, commit index and ReadIndex context. */
  readonly beats: readonly number[];
  /** The heartbeat replies, 3 numbers each: unit, term and ReadIndex context. */
  readonly acks: readonly number[];
}

export const RequestKind = {
  /**
   * Asks the leader to append writes to the unit's log. The body holds one or more log commands
   * (sub-batches; ledger/layout.ts), in the order in which to propose them.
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
   * Cancels requests that nobody waits for any more. The body holds their request ids, one word
   * each. There is no response.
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
   * Reads the unit's recorded balances at a cluster-wide snapshot (seal). The body has
   * SEAL_QUERY_WORDS words (reads/seal.ts).
   */
  seal: 20,
  /**
   * Asks for the unit's Raft membership. There is no body; the response is a MembersReport as JSON.
   */
  members: 21,
  /**
   * A request of a read that must see all units at one consistent snapshot. It either helps to
   * choose the unit's log position for that snapshot, or runs a query as of that position.
   * reads/consistent-reads.ts defines the body.
   */
  consistent: 22,
  /**
   * Looks up transfers' remittance information (notes). The body holds a transfer id and timestamp
   * for each, and the response the packed notes found.
   */
  notes: 23,
  /**
   * Asks which version of the ledger rules (cluster version) is in force in the unit. There is no
   * body; the response is one word.
   */
  rules: 24,
  /**
   * Finds remittance information that the unit still stores although its transfers have been
   * archived and deleted, so that it can be erased too. reads/old-notes.ts defines the body.
   */
  oldNotes: 25,
  /**
   * Proposes independent single transfers as one batch, and asks for each result as soon as it is
   * known. After the first results, a resend has no body and only asks for the missing results.
   * That way no transfer runs again after its caller has got a result.
   */
  bundle: 26,
  /**
   * Asks the cluster's metadata Raft group to add a ledger. The body is the ledger; the response is
   * a LedgerOutcome and the stored ledger (registry/request.ts).
   */
  createLedger: 32,
  /** Asks the cluster's metadata Raft group for all ledgers. There is no body. */
  listLedgers: 33,
  /**
   * Asks the cluster's metadata Raft group to add or remove servers, or to drain or restore a zone.
   * The body is a ClusterChange as JSON; the response is empty, or a ChangeRefusal.
   */
  changeCluster: 34,
  /**
   * Asks the cluster's metadata Raft group to change access rights. The body is an AccessRequest
   * and the response an AccessOutcome, both as JSON.
   */
  changeAccess: 35,
  /**
   * Asks the cluster's metadata Raft group to change which servers hold the units, or whether a
   * commit must span zones or cities. The body is a LayoutRequest and the response a
   * LayoutResponse, both as JSON.
   */
  changeLayout: 36,
  /**
   * Asks the cluster's metadata Raft group to store the time up to which transfers are archived and
   * deleted: a ClusterHorizon, as JSON. The response is null or a HorizonRefusal.
   */
  changeHorizon: 37,
  /**
   * Reports a change feed's progress to the cluster's metadata Raft group: a FeedReport, as JSON.
   * The response is null or a HorizonRefusal.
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
   * The id by which a reply is matched to this request: a u32, chosen by the sender's process. Each
   * write in the body counts as a request of its own, so several have the ids ref, ref + 1 and so
   * on.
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
   * An interim reply to a batch of independent transfers, after which another reply follows. The
   * body has a result for each transfer. Those that still wait for another unit have the status
   * `crossing_opened`.
   */
  partial: 5,
} as const;

/**
 * A server's reply to a request for a unit's leader. `ref` is the request's id. Results answer only
 * that request, but a refusal may cover several: `count` consecutive ids from `ref` on.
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
   * Starts a download. A snapshot of a unit's database may be huge, so a replica fetches it in
   * parts, and requests each with this message. The body describes what the replica already has
   * (state-text.ts).
   */
  open: 1,
  /**
   * Accepts a request for a snapshot (`open`). The body describes the state of the database that is
   * being sent.
   */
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
  /**
   * Tells the snapshot's receiver that all chunks of the current download have been sent.
   * `sequence` is their number.
   */
  end: 6,
  /** Refuses or aborts a snapshot. The body is the reason, as text. */
  refused: 7,
  /**
   * Tells the snapshot's sender that a download is over: the receiver has all chunks that it
   * requested, or has given up.
   */
  close: 8,
  /**
   * Asks a replica to compare fingerprints (running hashes of all results), to detect divergence
   * (unit/comparison.ts). The body has a log index and the sender's fingerprint after that entry,
   * as doubles.
   */
  compare: 9,
  /**
   * Responds to the divergence check `compare`, with the log index and the responder's running hash
   * of all results up to it.
   */
  compared: 10,
} as const;

/**
 * A message of the protocol that sends a snapshot of a unit's SQLite database to a lagging or
 * corrupt replica (catch-up/).
 */
export interface SnapshotMessage {
  readonly type: 'copy';
  readonly unit: number;
  readonly kind: number;
  /**
   * Identifies the download that this message belongs to (u32), as a snapshot may be fetched in
   * several. The snapshot's receiver chooses it.
   */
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
