import { RuleVersion } from './layout.ts';

/**
 * Everything that a run of applied entries changed, packed to be written back to the unit's
 * database (books) in one transaction. Rows have the formats of layout.ts. The receiver owns every
 * buffer, and may change it.
 */
export interface WriteBatch {
  readonly unit: number;
  /** The log index at which the unit's database must be before this batch. 0: it must be empty. */
  readonly afterIndex: number;
  /** The last log index whose changes this batch includes. */
  readonly throughIndex: number;
  /** Raft term of the entry at `throughIndex`. */
  readonly throughTerm: number;
  /** The latest timestamp (ns) that the state machine has assigned to an event. */
  readonly lastTimestamp: bigint;
  /**
   * The execution digest (running hash of all results) at `throughIndex`, as 16 lower-case hex
   * digits. Equal on all replicas.
   */
  readonly digest: string;
  /** The RuleVersion in force at `throughIndex`. */
  readonly ruleVersion: number;
  /**
   * The unit's encoded Raft membership at `throughIndex`, or null if it has not changed. The state
   * machine leaves this null, and its caller fills it in.
   */
  readonly membership: Uint8Array | null;
  /**
   * The owning unit of each hash slot, if this batch includes the unit's first entry. Otherwise
   * null.
   */
  readonly slots: Uint16Array | null;
  /** ACCOUNT rows of the new accounts as of `throughIndex`, in order of creation. */
  readonly accounts: Uint32Array;
  /**
   * One BALANCE row (an account's mutable fields) for each older account that changed, in any
   * order.
   */
  readonly balances: Uint32Array;
  /** New transfer rows of every RowKind, ascending by row timestamp. */
  readonly transfers: Uint32Array;
  /**
   * PENDING rows, in the order in which pending transfers were booked or resolved. A transfer may
   * appear twice.
   */
  readonly pendings: Uint32Array;
  /**
   * The amounts that clients requested where a different amount was booked, ascending by row
   * timestamp.
   */
  readonly requested: Uint32Array;
  readonly history: Uint32Array;
  readonly failedIds: Uint32Array;
  /** OPEN rows of the cross-unit transfers that were opened in this batch and are still open. */
  readonly opened: Uint32Array;
  /**
   * Keys of stored OPEN rows to delete, because their cross-unit transfers completed: far unit, 0,
   * sequence (u64).
   */
  readonly closed: Uint32Array;
  /**
   * New DECISION rows on other units' cross-unit transfers, except those acknowledged already. The
   * database drops stored decisions up to each channel's `forgottenThrough`.
   */
  readonly decisions: Uint32Array;
  /** CHANNEL rows (sequence counters per other unit) that changed, as of `throughIndex`. */
  readonly channels: Uint32Array;
  /**
   * New epoch seals (balance snapshots) as SEAL rows, ascending by epoch and chunk. The database
   * keeps the newest SEALS_KEPT seals.
   */
  readonly seals: Uint32Array;
  /**
   * New EVENT rows for the audit log, in order. The database keeps them until they are archived.
   */
  readonly events: Uint32Array;
  /** New transfer notes and erasures, ascending by the sequence of their EVENT rows. */
  readonly notes: Uint32Array;
  /** Generation of the audit log's signing key at `throughIndex`. */
  readonly keyGeneration: number;
  /** The packed archive horizon, if the unit adopted a new one in this batch. */
  readonly horizon?: Uint32Array | undefined;
}

/** The execution digest (running hash of all results) before the first log entry. */
export const EMPTY_DIGEST = '0000000000000000';

export const CLOSED_ROW_WORDS = 4;

/**
 * What a state machine loads at startup from the unit's database (books), as of one log index. All
 * rows ascend by their key.
 */
export interface BooksImage {
  readonly unit: number;
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
  readonly digest: string;
  readonly ruleVersion: number;
  /** The unit's encoded Raft membership, or null if none is stored yet. */
  readonly membership: Uint8Array | null;
  /** The owning unit of each hash slot, or null if the unit is not initialised. */
  readonly slots: Uint16Array | null;
  readonly accountCount: number;
  /** All ACCOUNT rows in order of creation, in chunks of any whole number of rows. */
  readonly accounts: Iterable<Uint32Array>;
  readonly opened: Uint32Array;
  readonly decisions: Uint32Array;
  readonly channels: Uint32Array;
  readonly seals: Uint32Array;
  /**
   * TIMEOUT rows of the unresolved pending transfers that have a deadline, ascending by timestamp,
   * in chunks.
   */
  readonly timeouts: Iterable<Uint32Array>;
  /** The transfer row of each account block (freeze) in force. */
  readonly blocks: readonly Uint32Array[];
  /** Row timestamp of the newest transfer row, or 0n if there is none. */
  readonly lastRowTimestamp: bigint;
  /** Upper bound (u128) on all stored transfer ids, including failed ids. 0 if there are none. */
  readonly maxTransferId: Uint32Array;
  /** Number of transfer rows of every RowKind. */
  readonly transferCount: number;
  /** Sequence of the newest EVENT row for the audit log. */
  readonly eventCount: number;
  readonly keyGeneration: number;
  /** The unit's packed archive horizon, if it has one. */
  readonly horizon?: Uint32Array | undefined;
}

/** Returns the startup state of a new unit that has applied no entry. */
export function emptyImage(unit: number): BooksImage {
  return {
    unit,
    index: 0,
    term: 0,
    lastTimestamp: 0n,
    digest: EMPTY_DIGEST,
    ruleVersion: RuleVersion.first,
    membership: null,
    slots: null,
    accountCount: 0,
    accounts: [],
    opened: new Uint32Array(0),
    decisions: new Uint32Array(0),
    channels: new Uint32Array(0),
    seals: new Uint32Array(0),
    timeouts: [],
    blocks: [],
    lastRowTimestamp: 0n,
    maxTransferId: new Uint32Array(4),
    transferCount: 0,
    eventCount: 0,
    keyGeneration: 0,
  };
}
