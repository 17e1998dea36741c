import { RuleVersion } from './layout.ts';

/**
 * A fold has all that a run of applied entries changed, packed for the books: the machine's memory
 * at one index, without what the books have already. Rows are in the forms of layout.ts. The
 * receiver owns every buffer, and may change it.
 */
export interface WriteBatch {
  readonly unit: number;
  /** The books must stand exactly at this index before; 0: they are empty. */
  readonly afterIndex: number;
  /** The books stand exactly at this index afterwards. */
  readonly throughIndex: number;
  /** The entry at throughIndex has this term. */
  readonly throughTerm: number;
  /** The machine has used no later timestamp (ns). */
  readonly lastTimestamp: bigint;
  /**
   * The execution digest at throughIndex has 16 lower-case hex digits, and is equal on all
   * replicas.
   */
  readonly digest: string;
  /** The unit goes by these rules at throughIndex. */
  readonly ruleVersion: number;
  /**
   * These bytes of the log tell who replicates the unit as of throughIndex; null: nothing has
   * changed. The machine never looks at them: whoever takes the fold puts them in.
   */
  readonly membership: Uint8Array | null;
  /**
   * The entry that initialised the unit set the owners of its SLOT_COUNT slots; null: it is not in
   * this fold.
   */
  readonly slots: Uint16Array | null;
  /** New accounts ascend by handle, each as it stands at throughIndex. */
  readonly accounts: Uint32Array;
  /** Each older account that has changed has one BALANCE row (balance-row.ts), in any order. */
  readonly balances: Uint32Array;
  /** New rows of all legs ascend by row timestamp. */
  readonly transfers: Uint32Array;
  /**
   * Pending transfers are in the order in which they were booked or resolved: one may come twice.
   */
  readonly pendings: Uint32Array;
  /** These rows ascend by timestamp. */
  readonly requested: Uint32Array;
  readonly history: Uint32Array;
  readonly failedIds: Uint32Array;
  /**
   * Crossings that were opened, and are open still, have their rows in `opened`. Those that the
   * books have, and that were closed, are in `closed`: far unit, 0, sequence.
   */
  readonly opened: Uint32Array;
  readonly closed: Uint32Array;
  /**
   * New decisions are here unless they are forgotten already. The books drop those up to
   * forgottenThrough.
   */
  readonly decisions: Uint32Array;
  /** Each channel that changed is here as it stands at throughIndex. */
  readonly channels: Uint32Array;
  /**
   * New seals ascend by epoch, each with all its parts in order. The books keep the newest
   * SEALS_KEPT.
   */
  readonly seals: Uint32Array;
  /** New events are in order. The books keep all that are not archived. */
  readonly events: Uint32Array;
  /** New notes and erasures (note.ts) ascend by the sequence of their events. */
  readonly notes: Uint32Array;
  /** The audit log's key has this generation at throughIndex. */
  readonly keyGeneration: number;
  /** The unit has adopted a horizon with these words (horizon.ts) in this fold. */
  readonly horizon?: Uint32Array | undefined;
}

/** The digest is this before the first entry. */
export const EMPTY_DIGEST = '0000000000000000';

export const CLOSED_ROW_WORDS = 4;

/** A machine is started from whole books at one index. All rows ascend by their key. */
export interface BooksImage {
  readonly unit: number;
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
  readonly digest: string;
  readonly ruleVersion: number;
  /** The books don't know the membership yet if this is null. */
  readonly membership: Uint8Array | null;
  /** The unit is not initialised while this is null. */
  readonly slots: Uint16Array | null;
  readonly accountCount: number;
  /** All accounts come in the order of their handles, in pieces of any whole number of rows. */
  readonly accounts: Iterable<Uint32Array>;
  readonly opened: Uint32Array;
  readonly decisions: Uint32Array;
  readonly channels: Uint32Array;
  readonly seals: Uint32Array;
  /** Transfers that are pending and have a deadline come ascending by timestamp, in pieces. */
  readonly timeouts: Iterable<Uint32Array>;
  /** Each block that stands (block.ts) comes as its TRANSFER row. */
  readonly blocks: readonly Uint32Array[];
  /** The newest row has this timestamp; 0n: there is none. */
  readonly lastRowTimestamp: bigint;
  /**
   * No transfer or burnt id in the books is greater. There are none if these four words are zero.
   */
  readonly maxTransferId: Uint32Array;
  /** Rows of all legs count. */
  readonly transferCount: number;
  /** The newest EVENT row has this sequence. */
  readonly eventCount: number;
  readonly keyGeneration: number;
  /** These are the words of the unit's horizon, if it has one. */
  readonly horizon?: Uint32Array | undefined;
}

/** A new unit is started from this image. */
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
