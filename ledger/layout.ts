/**
 * The packed formats of log entries, results and stored rows. All are arrays of little-endian
 * 32-bit words, so that no event needs an object and no amount a BigInt. A u128 takes 4 words and a
 * u64 takes 2, least significant first. Offsets and sizes count words unless their names say bytes.
 * fields.ts has accessors for the fields that share a word.
 *
 * These formats are stored in the log and on disk, so a change needs a new rule version. So does a
 * change in what an entry does, because old entries are replayed and two releases may replicate one
 * unit.
 */

export const WORD_BYTES = 4;

/** Size in words of a transfer or account record (128 bytes). */
export const RECORD_WORDS = 32;
export const RECORD_BYTES = RECORD_WORDS * WORD_BYTES;

/** Word offsets of the fields in a transfer record. */
export const TransferWord = {
  id: 0,
  debitAccountId: 4,
  creditAccountId: 8,
  amount: 12,
  pendingId: 16,
  userData128: 20,
  userData64: 24,
  userData32: 26,
  timeout: 27,
  ledger: 28,
  /** The code in the low 16 bits, and TransferFlag bits in the high 16. */
  codeAndFlags: 29,
  timestamp: 30,
} as const;

/** Word offsets of the fields in an account record. */
export const AccountWord = {
  id: 0,
  debitsPending: 4,
  debitsPosted: 8,
  creditsPending: 12,
  creditsPosted: 16,
  userData128: 20,
  userData64: 24,
  userData32: 26,
  reserved: 27,
  ledger: 28,
  /** The code in the low 16 bits, and AccountFlag bits in the high 16. */
  codeAndFlags: 29,
  timestamp: 30,
} as const;

export const AccountFlag = {
  linked: 1 << 0,
  debitsMustNotExceedCredits: 1 << 1,
  creditsMustNotExceedDebits: 1 << 2,
  history: 1 << 3,
  imported: 1 << 4,
  closed: 1 << 5,
  spread: 1 << 6,
  /**
   * Set while a freeze stops the account's debits. Like the other `…Blocked` flags, it is derived
   * from the freezes in force, and never stored.
   */
  debitsBlocked: 1 << 7,
  creditsBlocked: 1 << 8,
  amountBlocked: 1 << 9,
} as const;

export const TransferFlag = {
  linked: 1 << 0,
  pending: 1 << 1,
  postPendingTransfer: 1 << 2,
  voidPendingTransfer: 1 << 3,
  balancingDebit: 1 << 4,
  balancingCredit: 1 << 5,
  closingDebit: 1 << 6,
  closingCredit: 1 << 7,
  imported: 1 << 8,
  /**
   * The transfer has remittance information (a note), which is stored separately. Set by the server
   * that takes the request.
   */
  noted: 1 << 9,
  /** Freezes the debits of the transfer's debit account while the transfer is pending. */
  blockingDebit: 1 << 10,
  /**
   * Refuses credits to the transfer's debit account (not its credit account) while it is pending.
   */
  blockingCredit: 1 << 11,
  /** Exempts the transfer from its debit account's balance limit. */
  overdrawing: 1 << 12,
  /** Freezes the transfer's amount on its debit account, even beyond that account's limit. */
  blockingAmount: 1 << 13,
} as const;

/**
 * Size in words of a log entry's header. The entry's commands (sub-batches) follow it. Their
 * accounts, transfers and other items get consecutive timestamps, starting with the one in the
 * header.
 */
export const ENTRY_HEADER_WORDS = 4;
export const EntryWord = {
  /** The version of the ledger's rules (RuleVersion) under which the log entry is applied. */
  ruleVersion: 0,
  subBatchCount: 1,
  /**
   * Timestamp (u64, ns since 1970) of the log entry's first operation. Each further one gets 1 ns
   * more.
   */
  timestamp: 2,
} as const;

/**
 * Versions of the state machine's behaviour, named after the features that they introduce. Each log
 * entry says under which version it is applied, so that different releases compute the same
 * results. The version never falls, and rises only once all servers support the next one. Only
 * versions that the code tests are named here; docs/reference/compatibility.md lists all.
 */
export const RuleVersion = {
  /**
   * The oldest version of the rules. The first release started each new unit (shard) on it, until
   * it had heard from all replicas. It has no cluster-wide snapshots, and these can't span units:
   * linked chains, imports, and transfers that are capped at both accounts' balances.
   */
  first: 8,
  /** The version of release 0.1.0, which every release can apply. */
  common: 15,
  /**
   * From this version, a repeated account creation gets `exists` only if its flag `closed` matches
   * the one with which the account was created.
   */
  closedFirst: 16,
  /**
   * A clearing account takes the remote side of transfers to another unit. From this version, a
   * unit opens a further one when an amount would overflow the current one.
   */
  moreClearing: 16,
  /**
   * From this version, results are serializable across units: none depends on a cross-unit transfer
   * that may still abort. Such a transfer's amount is reserved internally, instead of being booked
   * as pending.
   */
  serializable: 20,
  /**
   * From this version, a cluster can have a tie-breaker (arbiter) between its two cities. The
   * version also fixes a ledger rule: a transfer id that has failed before is refused even while a
   * post or void with that id is in flight, whether or not the replica has it cached.
   */
  arbiter: 22,
  /**
   * From this version, transfers may have notes (remittance information), and notes may be erased.
   */
  notes: 23,
  /** From this version, accounts may be blocked (frozen). */
  blocks: 23,
  /** From this version, old transfers may be archived and deleted from the servers. */
  horizon: 24,
  /**
   * A unit may store the remittance information (notes) of transfers that were booked only in other
   * units. From this version, such notes can be exempt from archiving. Notes from before the time
   * up to which transfers are archived can also be erased.
   */
  keptNotes: 25,
  /**
   * From this version, transfers may be `overdrawing` (exempt from the debit limit), and amounts
   * may be frozen.
   */
  overdrawing: 25,
  /**
   * A unit stores its two-phase commit decisions until the requesting unit acknowledges them. On an
   * upgrade to this version, each unit acknowledges all its finished cross-unit transfers once, so
   * that leftover decisions are discarded.
   */
  reminders: 25,
  /**
   * From this version, servers compare hashes of their replicas' state with each other, to detect
   * divergence. No ledger rule changes.
   */
  comparedReplicas: 26,
  /**
   * From this version, notes may be erased in a backup, which older releases then can't read. No
   * ledger rule changes.
   */
  backupErasure: 26,
  /** From this version, a handshake may describe the logs of all units. No ledger rule changes. */
  largeHandshakes: 27,
  /**
   * From this version, an audit export may ask a replica for a log's frontier, and for the content of
   * the seal before the period. No ledger rule changes.
   */
  exportsFrontierAndOpening: 27,
  /**
   * From this version, the registry may have revoked names, the servers' configured administrators, logged
   * grants and the role `onboarder`, and audit keys may be retired. No ledger rule changes.
   */
  accessControls: 27,
  /** From this version, the registry may change a server's addresses. No ledger rule changes. */
  changedAddresses: 27,
  /** The newest version that this release can apply. */
  last: 27,
} as const;

/**
 * Size in words of the header of a sub-batch, which is one command within a log entry: a client
 * request's accounts or transfers for one unit, or an internal step such as committing cross-unit
 * transfers. It is never split or merged.
 */
export const SUB_BATCH_HEADER_WORDS = 4;
export const SubBatchWord = {
  /**
   * The log command's kind (SubBatchKind) in the low 16 bits, and its flags (SubBatchFlag) in the
   * high 16.
   */
  kindAndFlags: 0,
  /** Number of accounts, transfers or other items in the log command. Each takes one timestamp. */
  count: 1,
  bodyWords: 2,
  /**
   * For a command of the two-phase commit between units (shards), the number of the other unit. For
   * the command that initialises a unit, that unit's number. Otherwise 0.
   */
  unit: 3,
} as const;

export const SubBatchKind = {
  /**
   * Initialises a unit with the owner of every hash slot. The body has SLOT_COUNT unit numbers as
   * u16, and the count is 0.
   */
  unitInit: 1,
  /** Creates accounts. The body has `count` account records. */
  createAccounts: 2,
  /** Creates transfers. The body has `count` transfer records. */
  createTransfers: 3,
  /**
   * Another unit (shard) has prepared cross-unit transfers, and asks this one to book or refuse
   * them. That is the commit point of their two-phase commit. The body has DECIDE_HEADER_WORDS,
   * then `count` items of DECIDE_ITEM_WORDS.
   */
  decide: 4,
  /**
   * Last step of a two-phase commit: commits or aborts this unit's prepared cross-unit transfers,
   * as the other unit has decided. The body has `count` items of COMPLETE_ITEM_WORDS, then amounts
   * if SubBatchFlag.amounts is set.
   */
  complete: 5,
  /**
   * Expires the pending transfers that the leader found due, ordered by deadline and timestamp.
   * Those that were resolved meanwhile are skipped. The body has `count` items of
   * EXPIRE_ITEM_WORDS.
   */
  expire: 6,
  /**
   * Carries the leader's running hash of results at an earlier log index, which each replica
   * compares with its own to detect divergence. Changes no state. The body has COMPARE_WORDS, and
   * the count is 0.
   */
  compare: 7,
  /**
   * Records the unit's balances for a numbered cluster-wide snapshot, unless it has already taken
   * that or a later one. The body has SEAL_WORDS, and the count is 1.
   */
  seal: 8,
  /**
   * Rotates the audit log's signing key. The state machine keeps only the key's generation, which
   * counts up from 0. The body has KEYS_WORDS, and the count is 1.
   */
  keys: 9,
  /**
   * Prevents starvation: each item reserves a contended account for the request that has waited
   * longest for it, until the end of this log entry. The body has `count` items of
   * PRIORITY_ITEM_WORDS.
   */
  priorities: 10,
  /**
   * Erases transfers' remittance information (notes) that this unit stores. The body has `count`
   * items of ERASURE_WORDS.
   */
  eraseNotes: 11,
  /**
   * Advances the time up to which transfers are archived and deleted (horizon). The body has
   * HORIZON_WORDS, and the count is 0.
   */
  horizon: 12,
} as const;

export const SubBatchFlag = {
  /** The client wants each transfer's result to include both accounts' balances after it. */
  balances: 1 << 0,
  /**
   * The request imports history with the client's own timestamps. Set if its first account or
   * transfer has the flag `imported`, which all must then have.
   */
  imported: 1 << 1,
  /**
   * The batch consists of whole atomic chains of linked transfers or accounts that also involve
   * other units.
   */
  overUnits: 1 << 2,
  /**
   * Some accounts have a sub-balance in every unit (shard). The unit that owns such an account's id
   * creates it first. A batch with this flag then creates the sub-balances in another unit.
   */
  parts: 1 << 3,
  /**
   * The batch has an extra amount (u128) per item, after its items and scheduling data. A balancing
   * transfer books at most what an account has, so units must exchange its amount. The extra amount
   * is:
   * - in a client's batch (`createTransfers`), a guess at what will be booked, from an earlier
   *   attempt;
   * - in a request to commit (`decide`), what the client requested;
   * - in the answer to that request (`complete`), what the other unit booked.
   */
  amounts: 1 << 4,
  /**
   * Ignored. Servers of the first release set it on chains of more than 4,096 linked transfers that
   * span units.
   */
  long: 1 << 5,
  /**
   * A request's transfers run in parallel on several units, but must get the same results as in
   * sequence. With this flag the batch carries the data for that: the request's age, and bounds on
   * what its earlier, unfinished transfers may still debit or credit. In a client's batch the data
   * follows the records. In another unit's request it is in the header and items. Needs
   * RuleVersion.serializable.
   */
  hints: 1 << 6,
  /**
   * The batch's transfers may have remittance information (notes). It ends with one note for each
   * record that has the flag `noted`, in order. In a batch without this flag, such a record is
   * refused with `reserved_flag`. A request from another unit has the flag too, but no notes: there
   * it only requires the entry to have RuleVersion.notes or later.
   */
  notes: 1 << 7,
  /**
   * A server of the unit has no memory for more accounts, so new accounts in this batch are
   * refused. Set by the unit's leader, from RuleVersion.horizon on.
   */
  memoryFull: 1 << 8,
  /**
   * A transfer in this batch overdraws its account or freezes an amount, which older rules don't
   * allow. The flag makes a leader of release 0.4.0 upgrade its unit to RuleVersion.overdrawing
   * first.
   */
  overdrawing: 1 << 9,
} as const;

/**
 * Word offsets of the scheduling data in a batch of transfers. A request's transfers run in
 * parallel on several units (shards), and the server that took it adds this data so that they get
 * the same results as on one unit. Results depend on it.
 */
export const HintWord = {
  /**
   * The request's arrival time: when a unit first saw it, as 16 bits in steps of 17 ms. The oldest
   * waiting request goes first on a contended account. 0: no unit has seen it yet.
   */
  ticket: 0,
  /**
   * A cross-unit transfer that breaks several rules must report the first, but each unit (shard)
   * checks only its own accounts. So a refused transfer or linked chain is sent again, for its
   * other units to check. This word then packs the refusal's status, unit and index in the chain.
   * Otherwise 0.
   */
  provisional: 1,
  /**
   * Start of an array with one word per transfer. Each word bounds what earlier, unfinished
   * transfers of the same request may still debit or credit to that transfer's accounts, so that
   * the unit can tell whether it must wait for them (dependencies.ts).
   */
  dependencies: 2,
} as const;

/**
 * Size in words of a log item that reserves a contended account for the request that has waited
 * longest, to prevent starvation. It has the account's index and the request's arrival time.
 */
export const PRIORITY_ITEM_WORDS = 2;

/**
 * Size in words of the header of a two-phase commit request, in which one unit (shard) asks another
 * to commit transfers. The header begins with an acknowledgement: the sequence number (u64) up to
 * which the sender has applied the receiver's earlier decisions.
 */
export const DECIDE_HEADER_WORDS = 4;
/**
 * Word offset, in the header of a cross-unit commit request, of the number of the sender's latest
 * cluster-wide snapshot. The receiver takes that snapshot first (Chandy-Lamport).
 */
export const DECIDE_EPOCH_WORD = 2;
/**
 * Word offset in the header of a two-phase commit request between units (shards). The word is
 * normally 0. Otherwise it packs a refusal that one unit has already found. The receiver then books
 * nothing, and only checks whether the transfers break an earlier rule, which the client must be
 * told instead.
 */
export const DECIDE_PROVISIONAL_WORD = 3;
/** The kinds of operations that one unit prepares and then asks another unit to commit. */
export const CrossingKind = {
  /**
   * A new cross-unit transfer whose amount the sending unit has booked as pending until the other
   * unit decides. Created only under old rules, before RuleVersion.serializable.
   */
  transfer: 0,
  /**
   * A post or void of a cross-unit pending transfer that the debit account's unit has already
   * booked, so the credit account's unit can't refuse it. From RuleVersion.serializable on, only
   * imports use this kind. Other posts and voids use the kind `chain`, which can be refused.
   */
  resolution: 1,
  /**
   * A cross-unit pending transfer has expired in its debit unit, and the credit unit must follow.
   * The record is the pending transfer's, with the timestamp of the expiry.
   */
  expiry: 2,
  /**
   * A transfer in an atomic chain of linked transfers that spans units. All of them are sent
   * together, in order.
   */
  chain: 3,
  /**
   * A single new cross-unit transfer, which the other unit checks and may refuse. Meanwhile the
   * sending unit reserves the amount internally (an earmark), which shows in no balance. Before
   * RuleVersion.serializable only imports and transfers capped at both accounts' balances used this
   * kind.
   */
  earmarked: 4,
  /** A new account in an atomic chain of linked accounts that spans units. */
  account: 5,
} as const;

export const DECIDE_ITEM_WORDS = 4 + RECORD_WORDS;
export const DecideItemWord = {
  sequence: 0,
  /**
   * Packs three fields. Bits 0 to 7: the kind of cross-unit operation (CrossingKind). Bits 8 to 15:
   * its flags (OpenFlag). Bits 16 to 31: the client request's arrival time, by which the oldest
   * request goes first on a contended account.
   */
  kind: 2,
  /**
   * Bounds on what the client request's earlier, unfinished transfers may still debit or credit to
   * this transfer's accounts (dependencies.ts).
   */
  dependencies: 3,
  record: 4,
} as const;
/**
 * Size in words of the log item that commits or aborts a prepared cross-unit transfer: its sequence
 * number (u64), the other unit's decision, and the number of that unit's latest cluster-wide
 * snapshot.
 */
export const COMPLETE_ITEM_WORDS = 4;
export const COMPLETE_EPOCH_WORD = 3;
/**
 * Size in words of the log item that expires a pending transfer: its booking time (u64), which is
 * its key, and 2 zero words.
 */
export const EXPIRE_ITEM_WORDS = 4;
/**
 * Size in words of the log command that detects diverged replicas: a log index (u64), and the
 * leader's 64-bit running hash of results at that index.
 */
export const COMPARE_WORDS = 4;
/**
 * Size in words of the log command that makes a unit record its balances for a cluster-wide
 * snapshot: the snapshot's number, and 3 zero words.
 */
export const SEAL_WORDS = 4;
/**
 * Size in words of the log command that rotates the audit log's signing key: the key's generation,
 * the new public key (8 words), and a signature by the old key (16 words).
 */
export const KEYS_WORDS = 25;

/**
 * Maximum number of accounts or transfers in a client's request, and of items in one log command.
 */
export const EVENTS_PER_REQUEST_MAX = 8_190;
/**
 * Size in bytes up to which a leader batches requests into one log entry. The largest client
 * request, of 8,190 records, fits with its headers.
 */
export const ENTRY_BYTES_FULL = 1 << 20;
/**
 * Hard limit on a log entry's size in bytes. It leaves space for the largest single command:
 * another unit's request to commit a chain of 8,190 linked transfers.
 */
export const ENTRY_BYTES_MAX = 5 << 18;

/**
 * Size in words of the packed result of one account, transfer or other operation in a log entry.
 */
export const RESULT_WORDS = 8;
export const ResultWord = {
  status: 0,
  /**
   * The timestamp (u64, ns) of the account or transfer. For a duplicate (`exists`) it is the
   * original's. A cross-unit transfer has the time at which it was prepared.
   */
  timestamp: 1,
  /**
   * The amount (u128) of a balancing transfer, which books at most what an account has. Valid only
   * if the result has the flag `amount`. It then replaces the fields in the same words:
   * `timestamp`, `unit` and the low word of `sequence`.
   */
  amount: 1,
  /**
   * If this is the result of preparing, committing or aborting a transfer between two units
   * (shards), the number of the other unit. Otherwise 0.
   */
  unit: 3,
  /**
   * Sequence number (u64) that identifies a cross-unit transfer among those from one unit to the
   * other, or 0.
   */
  sequence: 4,
  /**
   * ResultFlag bits. A retried request must keep its arrival time, or it would lose its place on
   * contended accounts. So if the transfer must be retried, and an amount has replaced the result's
   * timestamp, the high 16 bits have that arrival time.
   */
  flags: 6,
  /**
   * Number of the latest cluster-wide snapshot that the unit had taken after this operation. 0 if
   * the operation was rolled back with its linked chain.
   */
  epoch: 7,
} as const;
export const ResultFlag = {
  debitBalances: 1 << 0,
  creditBalances: 1 << 1,
  /**
   * The result has an amount instead of a timestamp. For a cross-unit transfer that is capped at an
   * account's balance, it is the amount that was booked, or the amount to assume in a retry.
   */
  amount: 1 << 2,
  /**
   * The status cites a stored transfer that another unit may not have booked yet. A unit's leader
   * sets it in its response, and the state machine never does.
   */
  premature: 1 << 3,
} as const;

/**
 * Size in words of an account's 4 balances: debits pending, debits posted, credits pending and
 * credits posted, a u128 each.
 */
export const BALANCES_WORDS = 16;
/**
 * Size in words of a result that is followed by the debit account's balances, and then the credit
 * account's.
 */
export const RESULT_WITH_BALANCES_WORDS = RESULT_WORDS + 2 * BALANCES_WORDS;

/**
 * Size in words of a booked transfer as it is stored (a row): the client's record, links to its
 * accounts' previous transfers, its kind and its booking time. Memory and the unit's database use
 * the same layout.
 */
export const TRANSFER_ROW_WORDS = 40;
export const TransferRowWord = {
  record: 0,
  /**
   * Link in the debit account's history: the booking time (u64) of its previous transfer in this
   * unit, or 0 if there is none.
   */
  previousDebit: 32,
  previousCredit: 34,
  /**
   * Which sides of the transfer are in this unit (RowKind) in bits 0 to 7, and RowKindFlag.chained
   * in bit 8. A cross-unit transfer also has its clearing account's number (from 0) in bits 9 to
   * 15, and the other unit in bits 16 to 31.
   */
  kind: 36,
  /**
   * CRC-32 of the 37 preceding words. Used only for a transfer that the database stores
   * individually, rather than packed together with others.
   */
  crc: 37,
  /**
   * Whether the transfer is still pending, or posted, voided or expired (PendingState). Filled in
   * only in the rows that a read returns, and otherwise 0.
   */
  pendingState: 37,
  /**
   * The time (u64, ns) at which this unit booked the transfer, which is the row's key. It equals
   * the record's own timestamp, except for cross-unit transfers and expiries. An import is booked
   * at the timestamp that the client gave. If newer transfers were booked while it waited for
   * another unit, it gets the next timestamp after them.
   */
  rowTimestamp: 38,
} as const;
/**
 * Size in words of a transfer that the database stores individually: all of its fields except the
 * booking time, which is its key.
 */
export const TRANSFER_ROW_STORED_WORDS = 38;

/**
 * What a stored transfer row records: a transfer with one or both sides in this unit, or only a
 * change of pending balances, such as an expiry.
 */
export const RowKind = {
  /** A transfer whose debit and credit accounts are both in this unit. */
  both: 0,
  /** The debit side of a cross-unit transfer. A clearing account takes the credit. */
  debitSide: 1,
  /** The credit side of a cross-unit transfer. A clearing account takes the debit. */
  creditSide: 2,
  // The kinds from `reservation` on are not transfers. They only change pending balances, and are
  // stored so that the balances at any time can be recomputed. No look-up by id finds them.
  /**
   * Holds the amount of a cross-unit transfer as pending, against a clearing account, until the
   * other unit decides. Written only under old rules, before RuleVersion.serializable.
   */
  reservation: 3,
  /**
   * Frees the amount that was held as pending for a cross-unit transfer, after the other unit
   * refused it. The row repeats the refused transfer's record.
   */
  release: 4,
  /**
   * The expiry of a pending transfer within one unit. The record is the pending transfer's,
   * including its timestamp.
   */
  expiry: 5,
  /**
   * The expiry of a cross-unit pending transfer in its debit unit. A clearing account is on the
   * credit side.
   */
  debitSideExpiry: 6,
  /**
   * The expiry of a cross-unit pending transfer in its credit unit. A clearing account is on the
   * debit side.
   */
  creditSideExpiry: 7,
} as const;
export const RowKindFlag = {
  /**
   * Tells code that recomputes balances that no row of kind `reservation` held this transfer's
   * amount as pending before it was booked. Its record has the timestamp from the unit (shard)
   * where it started. Set for:
   * - all transfers of linked chains that span units;
   * - a single cross-unit transfer, in the unit where it started. Imports and transfers that are
   *   capped at both accounts' balances don't need the flag, because they never have such a row.
   */
  chained: 1 << 8,
} as const;
/**
 * Bit position of the clearing account's number in a stored cross-unit transfer's `kind` word. A
 * ledger may have several clearing accounts for the same other unit.
 */
export const CLEARING_NUMBER_SHIFT = 9;
/** Maximum number of clearing accounts per ledger and other unit. Must be a power of two. */
export const CLEARING_ACCOUNTS_MAX = 128;

/** What has become of a pending transfer. All other transfers have the state `none`. */
export const PendingState = { none: 0, pending: 1, posted: 2, voided: 3, expired: 4 } as const;
export type PendingState = (typeof PendingState)[keyof typeof PendingState];

export const ACCOUNT_ROW_WORDS = 36;
export const AccountRowWord = {
  record: 0,
  /**
   * Booking time (u64) of the account's latest transfer in this unit, where its history starts. 0
   * if there is none.
   */
  latestTransfer: 32,
  transferCount: 34,
  /**
   * The account's index in its unit, from 0 in order of creation. Its SQLite rowid is this plus 1.
   */
  handle: 35,
} as const;

/**
 * An account's balances are saved after every 64th transfer, so that past balances can be
 * recomputed quickly. With the flag `history`, they are saved after every transfer.
 */
export const HISTORY_EVERY = 64;
export const HISTORY_ROW_WORDS = 4 + BALANCES_WORDS;
export const HistoryRowWord = {
  handle: 0,
  rowTimestamp: 2,
  balances: 4,
} as const;

/**
 * Size in words of the row that records a pending transfer's state. One is written when the
 * transfer is booked, and a second, which supersedes it, when it is posted, voided or expires.
 */
export const PENDING_ROW_WORDS = 8;
export const PendingRowWord = {
  /** The pending transfer's key: its booking time (u64, ns) in this unit. */
  timestamp: 0,
  /**
   * Whether the transfer is still pending, or posted, voided or expired (PendingState). Followed by
   * a zero word.
   */
  state: 2,
  /** Time (u64, ns) at which the transfer expires. 0: never. */
  deadline: 4,
  /**
   * Booking time (u64) of the post, void or expiry that ended the pending transfer. 0 while it is
   * pending.
   */
  resolved: 6,
} as const;

/**
 * Size in words of a stored expiry timer. At startup the state machine loads one for each pending
 * transfer that has a deadline.
 */
export const TIMEOUT_ROW_WORDS = 4;
export const TimeoutRowWord = {
  /** The pending transfer's key: its booking time (u64, ns) in this unit. */
  timestamp: 0,
  deadline: 2,
} as const;

/**
 * Size in words of the row that keeps the amount that the client sent, if a different one was
 * booked: by a transfer that is capped at a balance, or by a post or void of the whole pending
 * amount.
 */
export const REQUESTED_ROW_WORDS = 8;
export const RequestedRowWord = {
  /**
   * The key of the transfer that this row belongs to: its booking time (u64, ns). For a cross-unit
   * transfer whose amount was booked as pending until the other unit answered, the time of that
   * pending booking. Followed by 2 zero words.
   */
  timestamp: 0,
  amount: 4,
} as const;

/**
 * Size in words of a failed id's row: a tombstone for a transfer that failed for a transient
 * reason, so that a retry can never succeed.
 */
export const FAILED_ID_ROW_WORDS = 8;
export const FailedIdRowWord = { id: 0, timestamp: 4 } as const;

/**
 * Size in words of the row that a unit keeps for each cross-unit operation in flight (a transfer,
 * an expiry or a linked account), from when it prepares it until it commits or aborts it.
 */
export const OPEN_ROW_WORDS = 14 + RECORD_WORDS;
export const OpenRowWord = {
  farUnit: 0,
  /**
   * The kind of cross-unit operation (CrossingKind) in the low 16 bits, and its flags (OpenFlag) in
   * the high 16.
   */
  kindAndFlags: 1,
  sequence: 2,
  /** The transfer or account record that is sent to the other unit for its decision. */
  record: 4,
  /**
   * A chain of linked transfers visits its units in turn: this is the unit that forwarded it here,
   * and waits for the decision. 0 if the operation started here.
   */
  requester: 36,
  /**
   * Number (from 0) of the local clearing account against which this unit's side of a new
   * cross-unit transfer is booked.
   */
  clearing: 37,
  /**
   * If another unit forwarded this linked transfer here, the sequence number (u64) under which that
   * unit expects the decision. Otherwise 0.
   */
  requesterSequence: 38,
  /**
   * For an in-flight post, void or expiry: the amount (u128) of the pending transfer that it ends.
   * In a linked chain that amount is released only when the chain commits, and the field is 0 if
   * neither of the pending transfer's accounts is in this unit.
   */
  released: 40,
  /**
   * For a new transfer: the amount (u128) that the client requested, before any cap at an account's
   * balance. In a linked chain it is set only if there is such a cap. Shares its words with
   * `released`.
   */
  requested: 40,
  /** Time (u64, ns) at which this unit prepared the cross-unit transfer. */
  openedAt: 44,
} as const;
export const OpenFlag = {
  balances: 1 << 0,
  /**
   * When this transfer was prepared, earlier transfers of its request were unfinished. Bounds on
   * what they may still debit or credit are sent with it to the other unit, but are not stored.
   * After a restart this flag shows that the bounds were lost, so that the worst is assumed.
   */
  dependent: 1 << 1,
  /**
   * One unit has already refused this chain of linked transfers. It visits the others only to check
   * for a refusal of higher precedence, and is never booked.
   */
  confirming: 1 << 2,
  /**
   * No amount is reserved for this transfer in this unit, because its chain is already refused, and
   * travels only to settle which refusal is reported.
   */
  noMoney: 1 << 3,
  /**
   * The transfer's id is not locked in this unit, because its chain is already refused, and travels
   * only to settle which refusal is reported.
   */
  noId: 1 << 4,
  /**
   * The transfer is refused, because its account in this unit (shard) belongs to another ledger.
   * The forwarded record's `ledger` is replaced by that account's. The next unit needs it to choose
   * the status: either the two accounts' ledgers differ, or they agree and only the transfer's
   * differs.
   */
  otherLedger: 1 << 5,
  /**
   * The transfer books at most what its accounts have (balancing), and one such account is in
   * another unit. The forwarded amount is a guess at that account's cap, and is below this unit's
   * own cap. So the other unit must verify that its cap is exactly that amount.
   */
  guessed: 1 << 6,
  /**
   * A pending transfer has expired here, but not yet in its other unit. Until it has, transfers
   * that need the freed money must wait.
   */
  undelivered: 1 << 7,
} as const;
/**
 * Size in words of an in-flight cross-unit transfer in memory: its stored row, plus 3 words
 * (HintWord) that the other unit needs to schedule it, such as its request's arrival time. Those 3
 * words affect no result in this unit, and are not stored.
 */
export const OPEN_HINTED_WORDS = OPEN_ROW_WORDS + 3;

/**
 * Size in words of a stored decision to commit or refuse another unit's cross-unit transfer. It is
 * kept until that unit acknowledges it, so that a repeated request gets the same answer.
 */
export const DECISION_ROW_WORDS = 12;
export const DecisionRowWord = {
  homeUnit: 0,
  status: 1,
  sequence: 2,
  /**
   * Time (u64, ns) at which the cross-unit transfer was committed or refused. For a committed
   * single transfer, its booking time.
   */
  timestamp: 4,
  /** The kind of cross-unit operation that was decided (CrossingKind), followed by a zero word. */
  kind: 6,
  /**
   * The amount (u128) that this unit booked, if the transfer is capped at the balances of both its
   * accounts. The requesting unit knows only its own account's balance, and so must be told.
   * Otherwise 0.
   */
  amount: 8,
} as const;

/**
 * Size in words of the row with this unit's sequence counters for cross-unit transfers to and from
 * one other unit.
 */
export const CHANNEL_ROW_WORDS = 8;
export const ChannelRowWord = {
  otherUnit: 0,
  /** The last sequence (u64) that this unit assigned to a transfer to the other unit. */
  lastSequence: 2,
  /**
   * The sequence number (u64) up to which the other unit has acknowledged this unit's commit
   * decisions, so that they are discarded.
   */
  forgottenThrough: 4,
  /**
   * Counter (u64) for the consistency check of the database: how many operations were sent to the
   * other unit without storing a transfer row at their prepare step. Together with those that did
   * store one, they must number `lastSequence`.
   */
  chained: 6,
} as const;

/**
 * Size in words of a trial balance row: the summed balances of all accounts with one ledger and
 * code, or of a ledger's clearing accounts for one other unit. Each sum is a u160, because it adds
 * many u128.
 */
export const TOTAL_ROW_WORDS = 24;
export const TotalRowWord = {
  ledger: 0,
  /**
   * The account code in the low 16 bits. The high 16 are the other unit for clearing accounts, and
   * otherwise 0.
   */
  codeAndUnit: 1,
  /** Number of accounts in the total, followed by a zero word. */
  accounts: 2,
  debitsPending: 4,
  debitsPosted: 9,
  creditsPending: 14,
  creditsPosted: 19,
} as const;

/**
 * Size in words of the header of a seal, which is one unit's share of a cluster-wide snapshot. The
 * header is followed by the summed balances (sorted by ledger, unit and code), the cross-unit
 * transfers in flight, the commit decisions that other units may not have applied yet, and zeros up
 * to a multiple of SEAL_CHUNK_WORDS.
 */
export const SEAL_HEADER_WORDS = 12;
export const SealWord = {
  epoch: 0,
  /**
   * Number of the previous cluster-wide snapshot for which the unit recorded its balances. A unit
   * may skip numbers, and this record then also serves for the skipped ones.
   */
  after: 1,
  /** Log index (u64) of the entry at which the unit took this balance snapshot. */
  index: 2,
  /**
   * The unit's clock (u64, ns) at the balance snapshot, which includes exactly the operations
   * applied before then. A later import may still have a lower timestamp.
   */
  timestamp: 4,
  totalCount: 6,
  openCount: 7,
  decisionCount: 8,
} as const;
/** Size in words of the fixed-length chunks in which a unit's balance snapshot (seal) is stored. */
export const SEAL_CHUNK_WORDS = 60;
export const SEAL_ROW_WORDS = 4 + SEAL_CHUNK_WORDS;
export const SealRowWord = {
  epoch: 0,
  chunks: 1,
  /** Index (u64) of this chunk within the stored balance snapshot, from 0. */
  chunk: 2,
  words: 4,
} as const;
/** Number of most recent balance snapshots (seals) that each unit keeps. */
export const SEALS_KEPT = 16;

/**
 * Size in words of an event row, which passes to the audit log a state change other than a
 * transfer, such as a new account. Rows are numbered from 1 without gaps. Content longer than one
 * body continues in the following rows.
 */
export const EVENT_ROW_WORDS = 40;
export const EventRowWord = {
  sequence: 0,
  /**
   * Booking time (u64) of the newest transfer before the event, which orders the two in the audit
   * log. 0 if there is none.
   */
  rowTimestamp: 2,
  /** The kind of audit record (RECORD_KIND) that the event becomes. */
  kind: 4,
  /**
   * Used when a post books less than its pending transfer held, and this event records the released
   * remainder. It is then a copy of the post's `TransferRowWord.kind`, which says which of its
   * accounts are in this unit. Otherwise 0.
   */
  rowKind: 5,
  /** Number of consecutive rows over which the event's content is split. */
  chunks: 6,
  /** Index of this row among its event's rows, from 0. */
  chunk: 7,
  /**
   * Start of the event's data, in the layout of an audit record's body (32 words), but without the
   * hashes that the audit log adds.
   */
  body: 8,
} as const;

/** Number of hash slots, which map account ids to units. */
export const SLOT_COUNT = 1_024;
/**
 * The highest unit number. Units are numbered from 1, because 0 is the cluster's metadata Raft
 * group.
 */
export const UNIT_MAX = 65_535;
