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
  /** Freezes the credits of the transfer's debit account (not of its credit account). */
  blockingCredit: 1 << 11,
  /** Exempts the transfer from its debit account's balance limit. */
  overdrawing: 1 << 12,
  /** Freezes the transfer's amount on its debit account, even beyond that account's limit. */
  blockingAmount: 1 << 13,
} as const;

/**
 * Size in words of a log entry's header, which its commands (sub-batches) follow. Operation i of
 * the entry, counted over all commands, gets the header's timestamp plus i.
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
 * Versions of the state machine's behaviour, named after the features that they introduce. A unit's
 * version is that of its last entry. It never falls, and rises only once all servers support the
 * next one, so that two releases compute the same results. Versions that no code tests have no name
 * here; docs/reference/compatibility.md lists all.
 */
export const RuleVersion = {
  /**
   * The oldest version of the rules, which the first release used for a new unit until it had heard
   * from all replicas. It has no cluster-wide snapshots. Linked chains, imports and transfers that
   * are capped at both accounts' balances can't cross units.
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
   * From this version, a unit opens a further clearing account when an amount would overflow the
   * current one.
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
   * From this version, archiving can keep the remittance information (notes) that a unit stores for
   * other units' transfers, and notes can also be erased if they are older than the archived
   * transfers.
   */
  keptNotes: 25,
  /**
   * From this version, transfers may be `overdrawing` (exempt from the debit limit), and amounts
   * may be frozen.
   */
  overdrawing: 25,
  /**
   * On an upgrade to this version, each unit tells the others once which of its cross-unit
   * transfers are complete, so that they discard the commit decisions that they still store for
   * those.
   */
  reminders: 25,
  /**
   * From this version, servers compare hashes of their replicas' state with each other, to detect
   * divergence. No ledger rule changes.
   */
  comparedReplicas: 26,
  /**
   * From this version, an export for auditors includes the proofs that link it to an older signed
   * checkpoint of the audit log. No ledger rule changes.
   */
  linkedBundles: 26,
  /**
   * From this version, a ledger can be reserved for the bank service, so that only it may book on
   * the bank's accounts. No ledger rule changes.
   */
  reservedLedgers: 26,
  /** From this version, an access grant can name a group. No ledger rule changes. */
  groupGrants: 26,
  /**
   * From this version, when independent transfers are sent to a leader as one request, it reports
   * each result as soon as it is known. No ledger rule changes.
   */
  partialResults: 26,
  /**
   * From this version, a server tells its peers when even its last reserve of memory for new
   * accounts is used up. No ledger rule changes.
   */
  memoryReserve: 26,
  /**
   * From this version, servers record the progress of backups in the cluster's replicated metadata.
   * No ledger rule changes.
   */
  backupProgress: 26,
  /** The newest version that this release can apply. */
  last: 26,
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
   * For a step of cross-unit transfers, the other unit. For the command that initialises a unit,
   * that unit. Otherwise 0.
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
   * Second step of a two-phase commit: books or refuses the cross-unit transfers that another unit
   * has prepared. The body has DECIDE_HEADER_WORDS, then `count` items of DECIDE_ITEM_WORDS.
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
   * Reserves contended accounts for the oldest waiting requests until the end of this log entry, to
   * prevent starvation. The body has `count` items of PRIORITY_ITEM_WORDS.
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
   * The batch creates this unit's share of accounts that are sharded over all units. The unit that
   * owns each id has already accepted the account.
   */
  parts: 1 << 3,
  /**
   * The batch has a further amount (u128) per item, after its items and hints. It is for transfers
   * whose amount is capped at an account's balance (balancing), when several units are involved:
   * - in a `complete` (commit), the amount that the other unit booked;
   * - in a `createTransfers`, a guess at the capped amount of a linked transfer, from an earlier
   *   attempt;
   * - in a `decide` (request to another unit), the amount that the client requested.
   */
  amounts: 1 << 4,
  /**
   * Ignored. Servers of the first release set it on chains of more than 4,096 linked transfers that
   * span units.
   */
  long: 1 << 5,
  /**
   * The batch carries scheduling data: the request's age, and what its earlier, unfinished
   * transfers may still debit or credit. It follows a client's transfer records, or is in the
   * header and items of another unit's request. Needs RuleVersion.serializable.
   */
  hints: 1 << 6,
  /**
   * A batch of transfers ends with the remittance information (note) of each record that has the
   * flag `noted`, in order. Without this flag such a record is refused with `reserved_flag`.
   * Another unit's request carries no notes: there the flag only makes the receiver upgrade to
   * RuleVersion.notes first.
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
 * Word offsets of the scheduling data that the receiving server adds to a client's transfers, so
 * that they get the same results on several units as they would on one. Results depend on it.
 */
export const HintWord = {
  /**
   * The request's age: a 16-bit time at which a unit first saw it. Older requests go first on
   * contended accounts. 0: the request is new.
   */
  ticket: 0,
  /**
   * Nonzero if one unit has refused the transfer or chain, and it is sent again only so that its
   * other units can check for a refusal of higher precedence. Packs the first refusal's status,
   * unit and index in the chain.
   */
  provisional: 1,
  /**
   * Start of one word per transfer, which bounds what the request's earlier, unfinished transfers
   * may still debit or credit to its accounts (dependencies.ts).
   */
  dependencies: 2,
} as const;

/**
 * Size in words of one reservation of a contended account for the oldest waiting request, in a log
 * entry: the account's index, and the request's age.
 */
export const PRIORITY_ITEM_WORDS = 2;

/**
 * Size in words of the header of one unit's request that another commit its cross-unit transfers.
 * It begins with the sequence number (u64) up to which the sender has completed all of them.
 */
export const DECIDE_HEADER_WORDS = 4;
/**
 * Word offset, in the header of a cross-unit commit request, of the number of the sender's latest
 * cluster-wide snapshot. The receiver takes that snapshot first (Chandy-Lamport).
 */
export const DECIDE_EPOCH_WORD = 2;
/**
 * Word offset, in the header of a cross-unit request, of a refusal that one unit has already found.
 * The transfers are then only checked for a refusal of higher precedence, and never booked. The
 * word is 0 in an ordinary request.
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
   * The debit unit has already posted or voided a cross-unit pending transfer, and the credit unit
   * must do so too. From RuleVersion.serializable on, only imports use this kind: other posts and
   * voids can be refused, and are sent as kind `chain`.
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
   * The kind of cross-unit operation (CrossingKind) in bits 0 to 7, its flags (OpenFlag) in 8 to
   * 15, and the client request's age, for fairness on contended accounts, in 16 to 31.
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
   * The amount (u128) of a transfer that is capped at a balance, if the result has the flag
   * `amount`. It then overlays the timestamp, the unit and the low word of the sequence.
   */
  amount: 1,
  /** The other unit, if this is the result of a step of a cross-unit transfer. Otherwise 0. */
  unit: 3,
  /**
   * Sequence number (u64) that identifies a cross-unit transfer among those from one unit to the
   * other, or 0.
   */
  sequence: 4,
  /**
   * ResultFlag bits. If the result carries an amount instead of a timestamp, and the transfer must
   * be retried, the high 16 bits are the request's age, which the retry needs for fairness.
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
   * The booking time in this unit (u64, ns), which is the stored transfer's key. An import has its
   * given timestamp, or the next free one if newer transfers were booked while it crossed units.
   * Differs from the record's timestamp only for cross-unit transfers and expiries.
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
   * The transfer was booked without first being held as pending by a `reservation` row, and its
   * record has the timestamp from the unit where it started. Set for all transfers of linked chains
   * that span units. Also set for a single cross-unit transfer in the unit where it started, unless
   * it is imported or capped at both accounts' balances, which never had a reservation.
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
   * The transfer's key: its booking time (u64), or the time at which its amount was first held as
   * pending while it crossed units. Followed by 2 zero words.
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
 * Size in words of the row that a unit keeps for each cross-unit transfer in flight, from when it
 * prepares it until it commits or aborts it.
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
   * For a post, void or expiry: the amount (u128) that the pending transfer held in this unit. In a
   * linked chain it stays held until the chain commits, and is 0 if neither of the pending
   * transfer's accounts is here.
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
   * Earlier transfers of the same request were unfinished, so the other unit must be told what they
   * may still debit or credit. If a restart loses those bounds, this flag makes the unit assume the
   * worst.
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
   * This unit's account is not in the transfer's ledger, and the forwarded record has the account's
   * ledger instead. From that the next unit can tell whether the two accounts' ledgers differ from
   * each other, or only from the transfer's, which are different refusals.
   */
  otherLedger: 1 << 5,
  /**
   * The transfer is capped at its accounts' balances, and the forwarded amount is a guess below
   * what this unit's account allows. The other account's unit must verify that its own balance
   * gives exactly that amount.
   */
  guessed: 1 << 6,
  /**
   * A pending transfer has expired here, but not yet in its other unit. Until it has, transfers
   * that need the freed money must wait.
   */
  undelivered: 1 << 7,
} as const;
/**
 * Size in words of an in-flight cross-unit transfer in memory: its stored row, then 3 words of
 * scheduling data (HintWord) that the leader forwards to the other unit. Those affect no result in
 * this unit, and are lost in a restart.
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
   * The amount (u128) that was booked, if the transfer is capped at both accounts' balances, so
   * that the other unit can't know it. Otherwise 0.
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
   * Number (u64) of cross-unit operations sent to the other unit that stored no transfer row when
   * they were prepared. Verification adds those that did, and must get `lastSequence`.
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
   * Number of the previous cluster-wide snapshot that the unit took. A unit may skip numbers: this
   * snapshot serves for all after that one, up to its own.
   */
  after: 1,
  /** Log index (u64) of the entry at which the unit took this balance snapshot. */
  index: 2,
  /**
   * Time (u64, ns) of the balance snapshot. It includes exactly the operations with a lower
   * timestamp.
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
   * If the event frees the unposted rest of a pending transfer: the post's `TransferRowWord.kind`,
   * which says which sides are in this unit. Otherwise 0.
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
