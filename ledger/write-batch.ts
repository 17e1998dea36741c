import { RuleVersion } from './layout.ts';

/**
 * Everything that a run of applied log entries changed, packed to be written to the unit's SQLite
 * database in one transaction. Rows have the formats of layout.ts. The receiver owns every buffer,
 * and may change it.
 */
export interface WriteBatch {
  readonly unit: number;
  /** The log index at which the unit's database must be before this batch. 0: it must be empty. */
  readonly afterIndex: number;
  /** The last log index whose changes this batch includes. */
  readonly throughIndex: number;
  /** Raft term of the entry at `throughIndex`. */
  readonly throughTerm: number;
  /**
   * The latest timestamp (ns) that the state machine has assigned to a transfer or other operation.
   */
  readonly lastTimestamp: bigint;
  /**
   * The running hash of all results up to the batch's last log entry, as 16 lower-case hex digits.
   * Equal on all replicas.
   */
  readonly digest: string;
  /** The version of the ledger's rules in force at the batch's last log entry. */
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
  /**
   * Full rows of the accounts created in this batch, with their latest balances, in order of
   * creation.
   */
  readonly accounts: Uint32Array;
  /**
   * For each previously stored account that changed, one row with its balances and other mutable
   * fields, in any order.
   */
  readonly balances: Uint32Array;
  /**
   * The newly booked transfers, including internal rows such as expiries, ascending by booking
   * time.
   */
  readonly transfers: Uint32Array;
  /**
   * State changes of pending transfers (booked, posted, voided or expired), in order. A transfer
   * may appear twice.
   */
  readonly pendings: Uint32Array;
  /**
   * The amounts that clients requested where a different amount was booked, ascending by booking
   * time.
   */
  readonly requested: Uint32Array;
  readonly history: Uint32Array;
  readonly failedIds: Uint32Array;
  /** The cross-unit transfers that were prepared in this batch and are still in flight. */
  readonly opened: Uint32Array;
  /**
   * Keys of the stored in-flight cross-unit transfers to delete, because they have committed or
   * aborted: the other unit, 0, and the sequence number (u64).
   */
  readonly closed: Uint32Array;
  /**
   * New decisions to commit or refuse other units' cross-unit transfers, except those acknowledged
   * already. The database deletes stored decisions once they are acknowledged (`forgottenThrough`).
   */
  readonly decisions: Uint32Array;
  /** The changed sequence counters of cross-unit transfers, one row per other unit. */
  readonly channels: Uint32Array;
  /**
   * The unit's new balance snapshots (seals) in fixed-size chunks, ascending by snapshot number and
   * chunk. The database keeps only the newest SEALS_KEPT.
   */
  readonly seals: Uint32Array;
  /**
   * State changes other than transfers, such as new accounts, for the audit log, in order. The
   * database keeps them until they are archived.
   */
  readonly events: Uint32Array;
  /**
   * Transfers' new remittance information (notes) and its erasures, in the order in which they
   * happened.
   */
  readonly notes: Uint32Array;
  /** Generation of the audit log's signing key at `throughIndex`. */
  readonly keyGeneration: number;
  /**
   * The packed limit up to which transfers are archived and deleted (horizon), if it advanced in
   * this batch.
   */
  readonly horizon?: Uint32Array | undefined;
}

/** The execution digest (running hash of all results) before the first log entry. */
export const EMPTY_DIGEST = '0000000000000000';

export const CLOSED_ROW_WORDS = 4;

/**
 * What a state machine loads at startup from the unit's SQLite database (books), as of one log
 * index. All rows ascend by their key.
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
  /**
   * The packed rows of all accounts in order of creation, in chunks of any whole number of rows.
   */
  readonly accounts: Iterable<Uint32Array>;
  readonly opened: Uint32Array;
  readonly decisions: Uint32Array;
  readonly channels: Uint32Array;
  readonly seals: Uint32Array;
  /**
   * The expiry timers of the unresolved pending transfers that have a deadline, ascending by
   * booking time, in chunks.
   */
  readonly timeouts: Iterable<Uint32Array>;
  /**
   * The account freezes (blocks) in force, each as the stored pending transfer that represents it.
   */
  readonly blocks: readonly Uint32Array[];
  /** Booking time (ns) of the newest stored transfer or expiry, or 0n if there is none. */
  readonly lastRowTimestamp: bigint;
  /**
   * Upper bound (u128) on all stored transfer ids, including those of failed transfers, so that a
   * higher id needs no look-up on disk. 0 if there are none.
   */
  readonly maxTransferId: Uint32Array;
  /** Number of stored transfers, including internal rows such as expiries. */
  readonly transferCount: number;
  /**
   * Number of state changes other than transfers that were ever recorded for the audit log. It is
   * the sequence number of the newest.
   */
  readonly eventCount: number;
  readonly keyGeneration: number;
  /**
   * The packed limit up to which the unit's transfers are archived and deleted (horizon), if it has
   * one.
   */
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
