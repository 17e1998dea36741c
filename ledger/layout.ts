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
   * Set while a block (freeze) stops the account's debits. All three `…Blocked` flags are derived
   * from the blocking transfers in force, and never stored.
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
  /** The transfer has a note (remittance information). Set by the gateway. */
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
 * Size in words of a log entry's header, which the sub-batches follow. Event i of the entry,
 * counted over all sub-batches, gets the header's timestamp plus i.
 */
export const ENTRY_HEADER_WORDS = 4;
export const EntryWord = {
  /** The RuleVersion under which the entry is applied. */
  ruleVersion: 0,
  subBatchCount: 1,
  /** Timestamp of the first event (u64, ns since the Unix epoch). */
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
   * The oldest version, which the first release used for a new unit until it had heard from all
   * replicas. It has no epoch seals, and chains, imports and transfers that balance both sides
   * can't cross units.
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
   * From this version, results are serializable across units: none depends on an undecided
   * cross-unit transfer, and such transfers reserve by earmarks instead of `reservation` rows.
   */
  serializable: 20,
  /**
   * From this version, an arbiter (tie-breaker between cities) can be set. Also, a failed id that
   * has left memory is refused as failed while a post or void is searching the units for it.
   */
  arbiter: 22,
  /**
   * From this version, transfers may have notes (remittance information), and notes may be erased.
   */
  notes: 23,
  /** From this version, accounts may be blocked (frozen). */
  blocks: 23,
  /** From this version, old transfer rows may be archived. */
  horizon: 24,
  /**
   * From this version, archiving can keep the notes of transfers whose rows are in other units, and
   * erasure also reaches notes older than the archive horizon.
   */
  keptNotes: 25,
  /**
   * From this version, transfers may be `overdrawing` (exempt from the debit limit), and amounts
   * may be frozen.
   */
  overdrawing: 25,
  /**
   * On an upgrade to this version, a leader sends each other unit an empty `decide`, so that it
   * forgets its decisions on completed cross-unit transfers.
   */
  reminders: 25,
  /**
   * From this version, servers compare their replicas' fingerprints with each other. No ledger rule
   * changes.
   */
  comparedReplicas: 26,
  /**
   * From this version, replicas supply the proofs that link an audit bundle to an older checkpoint.
   * No ledger rule changes.
   */
  linkedBundles: 26,
  /**
   * From this version, the cluster registry can reserve a ledger for the bank service. No ledger
   * rule changes.
   */
  reservedLedgers: 26,
  /** From this version, an access grant can name a group. No ledger rule changes. */
  groupGrants: 26,
  /**
   * From this version, leaders report the results of a coalesced request one by one as they arrive.
   * No ledger rule changes.
   */
  partialResults: 26,
  /**
   * From this version, servers report when their memory reserve is used up. No ledger rule changes.
   */
  memoryReserve: 26,
  /**
   * From this version, servers record the progress of backups in the cluster registry. No ledger
   * rule changes.
   */
  backupProgress: 26,
  /** The newest version that this release can apply. */
  last: 26,
} as const;

/**
 * Size in words of a sub-batch's header. A sub-batch is one client request's events for one unit,
 * or one protocol step such as a batch of cross-unit decisions. It is never split or merged.
 */
export const SUB_BATCH_HEADER_WORDS = 4;
export const SubBatchWord = {
  /** The SubBatchKind in the low 16 bits, and SubBatchFlag bits in the high 16. */
  kindAndFlags: 0,
  /** Number of events in the sub-batch. Each takes one timestamp. */
  count: 1,
  bodyWords: 2,
  /**
   * The other unit for `decide` and `complete`, this unit for `unitInit`, and 0 for all other
   * kinds.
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
   * Books or refuses cross-unit transfers that the originating unit `unit` has prepared. The body
   * has DECIDE_HEADER_WORDS, then `count` items of DECIDE_ITEM_WORDS.
   */
  decide: 4,
  /**
   * Finishes this unit's cross-unit transfers as the unit `unit` has decided them. The body has
   * `count` items of COMPLETE_ITEM_WORDS, then amounts if SubBatchFlag.amounts is set.
   */
  complete: 5,
  /**
   * Expires the pending transfers that the leader found due, ordered by deadline and timestamp.
   * Those that were resolved meanwhile are skipped. The body has `count` items of
   * EXPIRE_ITEM_WORDS.
   */
  expire: 6,
  /**
   * Carries the leader's execution digest after an earlier entry, for each replica to compare with
   * its own. Changes no state. The body has COMPARE_WORDS, and the count is 0.
   */
  compare: 7,
  /**
   * Seals an epoch (snapshots the unit's balances), unless that or a later epoch is sealed already.
   * The body has SEAL_WORDS, and the count is 1.
   */
  seal: 8,
  /**
   * Rotates the audit log's signing key. The state machine keeps only the key's generation, which
   * counts up from 0. The body has KEYS_WORDS, and the count is 1.
   */
  keys: 9,
  /**
   * Gives waiting requests priority on contended accounts until the end of this entry, to prevent
   * starvation. The body has `count` items of PRIORITY_ITEM_WORDS.
   */
  priorities: 10,
  /** Erases transfer notes that this unit stores. The body has `count` items of ERASURE_WORDS. */
  eraseNotes: 11,
  /** Adopts a new archive horizon. The body has HORIZON_WORDS, and the count is 0. */
  horizon: 12,
} as const;

export const SubBatchFlag = {
  /** Each result includes both accounts' balances after its event. */
  balances: 1 << 0,
  /** The request's first event is `imported`, so all of its events must be. */
  imported: 1 << 1,
  /**
   * The sub-batch consists of whole linked chains, of transfers or accounts, that also touch other
   * units.
   */
  overUnits: 1 << 2,
  /**
   * Creates this unit's parts of spread (sharded) accounts, which the units that own their ids have
   * created already.
   */
  parts: 1 << 3,
  /**
   * The sub-batch has a u128 per event after its items and hints, used only for balancing
   * transfers:
   * - in a `complete`, what the deciding unit booked of a transfer that balances both sides;
   * - in a `createTransfers`, the gateway's guess at the amount of a member of a multi-unit chain;
   * - in a `decide`, the amount that the client requested for such a member.
   */
  amounts: 1 << 4,
  /**
   * Ignored. Gateways of the first release set it on multi-unit chains of more than 4,096 members.
   */
  long: 1 << 5,
  /**
   * The sub-batch has ordering hints (HintWord): after the records of a `createTransfers`, or in
   * the header and items of a `decide`. Needs RuleVersion.serializable.
   */
  hints: 1 << 6,
  /**
   * A `createTransfers` ends with one transfer note for each record that has the flag `noted`, in
   * order. Without this flag such a record is refused with `reserved_flag`. A `decide` carries no
   * notes: there the flag only makes the deciding unit adopt RuleVersion.notes first.
   */
  notes: 1 << 7,
  /**
   * A server of the unit has no memory for more accounts, so this `createAccounts` or `decide`
   * refuses new ones. Set by the unit's leader, from RuleVersion.horizon on.
   */
  memoryFull: 1 << 8,
  /**
   * A transfer in this `createTransfers` has a flag that needs RuleVersion.overdrawing. A leader of
   * release 0.4.0 raises its unit to that version first.
   */
  overdrawing: 1 << 9,
} as const;

/**
 * Word offsets of the ordering hints that a gateway adds to a sub-batch of transfers. Results
 * depend on them.
 */
export const HintWord = {
  /**
   * The request's priority ticket: a 16-bit time at which a unit first saw it. 0: the request is
   * new.
   */
  ticket: 0,
  /**
   * The provisional refusal that each transfer or chain is sent to confirm (provisional-refusal.ts). 0 for an
   * ordinary attempt.
   */
  provisional: 1,
  /**
   * Start of one word per event, which bounds what earlier, unfinished events of its request may do
   * to its accounts (dependencies.ts).
   */
  dependencies: 2,
} as const;

/**
 * Size in words of an item of a `priorities` sub-batch: an account handle, and the priority ticket
 * of the request that gets the account.
 */
export const PRIORITY_ITEM_WORDS = 2;

/**
 * Size in words of the header of a `decide` sub-batch's body. It begins with the sequence (u64) up
 * to which the originating unit has completed all its cross-unit transfers.
 */
export const DECIDE_HEADER_WORDS = 4;
/**
 * Offset in a `decide` header of the originating unit's snapshot epoch when it sent the request.
 */
export const DECIDE_EPOCH_WORD = 2;
/** Offset in a `decide` header of the provisional refusal that its chains are to confirm, or 0. */
export const DECIDE_PROVISIONAL_WORD = 3;
/** What a cross-unit operation (crossing) asks of the deciding (far) unit. */
export const CrossingKind = {
  /**
   * A new transfer whose amount the originating unit holds as pending, by a `reservation` row.
   * Opened only before RuleVersion.serializable.
   */
  transfer: 0,
  /**
   * The debit unit has posted or voided a cross-unit pending transfer, and the credit unit must
   * follow. From RuleVersion.serializable on only imports use this kind; other posts and voids go
   * as a chain of one.
   */
  resolution: 1,
  /**
   * A cross-unit pending transfer has expired in its debit unit, and the credit unit must follow.
   * The record is the pending transfer's, with the timestamp of the expiry.
   */
  expiry: 2,
  /** A transfer in a linked chain that spans units. All members are sent together, in order. */
  chain: 3,
  /**
   * A new transfer, which the deciding unit checks against all rules of its side. The originating
   * unit reserves the amount by an earmark, which has no row and shows in no balance. Before
   * RuleVersion.serializable only imports and transfers that balance both sides used this kind.
   */
  earmarked: 4,
  /** A new account in a linked chain that spans units. */
  account: 5,
} as const;

export const DECIDE_ITEM_WORDS = 4 + RECORD_WORDS;
export const DecideItemWord = {
  sequence: 0,
  /**
   * The CrossingKind in bits 0 to 7, OpenFlag bits in 8 to 15, and the request's priority ticket in
   * 16 to 31.
   */
  kind: 2,
  /**
   * Bounds on what earlier, unfinished events of the same request may do to the transfer's accounts
   * (dependencies.ts).
   */
  dependencies: 3,
  record: 4,
} as const;
/**
 * Size in words of an item of a `complete` sub-batch: the cross-unit transfer's sequence (u64), the
 * deciding unit's status, and that unit's snapshot epoch when it answered.
 */
export const COMPLETE_ITEM_WORDS = 4;
export const COMPLETE_EPOCH_WORD = 3;
/**
 * Size in words of an item of an `expire` sub-batch: the pending transfer's row timestamp (u64),
 * and 2 zero words.
 */
export const EXPIRE_ITEM_WORDS = 4;
/**
 * Size in words of a `compare` sub-batch's body: a log index (u64), and the leader's 64-bit
 * execution digest after that entry.
 */
export const COMPARE_WORDS = 4;
/** Size in words of a `seal` sub-batch's body: the epoch to snapshot, and 3 zero words. */
export const SEAL_WORDS = 4;
/**
 * Size in words of a `keys` sub-batch's body: the audit key's generation, the new public key (8
 * words), and a signature by the old key (16 words).
 */
export const KEYS_WORDS = 25;

/** Maximum number of events (accounts or transfers) in a request, and in a sub-batch. */
export const EVENTS_PER_REQUEST_MAX = 8_190;
/**
 * Size in bytes up to which sub-batches are added to a log entry. A full request of 8,190 records
 * fits, with both headers.
 */
export const ENTRY_BYTES_FULL = 1 << 20;
/**
 * Hard limit on a log entry's size in bytes. It leaves space for the largest single sub-batch: the
 * `decide` of a chain of 8,190 members.
 */
export const ENTRY_BYTES_MAX = 5 << 18;

/** Size in words of an event's result. All kinds of events share one layout (ResultWord). */
export const RESULT_WORDS = 8;
export const ResultWord = {
  status: 0,
  /**
   * The event's timestamp (u64, ns). With the status `exists` it is the original's. A cross-unit
   * transfer has the time at which it was prepared.
   */
  timestamp: 1,
  /**
   * With ResultFlag.amount, a u128 that overlays the timestamp, the unit and the low word of the
   * sequence.
   */
  amount: 1,
  /**
   * The other unit, if the event opened, decided or completed a cross-unit transfer. Otherwise 0.
   */
  unit: 3,
  /** Sequence (u64) of the cross-unit transfer among those between its two units, or 0. */
  sequence: 4,
  /**
   * ResultFlag bits. If an amount overlays the timestamp of an event that must be retried, the high
   * 16 bits are its priority ticket.
   */
  flags: 6,
  /**
   * The unit's snapshot epoch after the event. 0 if a later member of its chain failed and rolled
   * it back.
   */
  epoch: 7,
} as const;
export const ResultFlag = {
  debitBalances: 1 << 0,
  creditBalances: 1 << 1,
  /**
   * The result has an amount instead of a timestamp: what the deciding unit booked of a transfer
   * that balances both sides, or the guess with which to retry a balancing chain member.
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
 * Size in words of a transfer row: the record plus history links, kind and key. Memory and the
 * unit's database use the same layout.
 */
export const TRANSFER_ROW_WORDS = 40;
export const TransferRowWord = {
  record: 0,
  /**
   * Row timestamp (u64) of the debit account's previous row in this unit, or 0 if there is none.
   */
  previousDebit: 32,
  previousCredit: 34,
  /**
   * The RowKind in bits 0 to 7, RowKindFlag.chained in bit 8, the number (from 0) of the row's
   * clearing account in bits 9 to 15, and the other unit in bits 16 to 31.
   */
  kind: 36,
  /**
   * CRC-32 of the 37 preceding words, in a row that is stored individually rather than in a block
   * of rows.
   */
  crc: 37,
  /**
   * The transfer's PendingState, in rows that a look-up or scan returns. It is 0 in write batches
   * and in the state machine's own rows.
   */
  pendingState: 37,
  /**
   * The row's key (u64, ns): when this unit booked it, so rows ascend in booking order. An import
   * has its given timestamp, or the next free one if newer rows were booked while it crossed units.
   * Differs from the record's timestamp only for cross-unit transfers and expiries.
   */
  rowTimestamp: 38,
} as const;
/**
 * Number of words stored for a transfer row that is stored individually: all except its key, the
 * row timestamp.
 */
export const TRANSFER_ROW_STORED_WORDS = 38;

/**
 * What a transfer row records: which sides of a transfer are in this unit, or a change of pending
 * amounts.
 */
export const RowKind = {
  /** A transfer whose debit and credit accounts are both in this unit. */
  both: 0,
  /** The debit side of a cross-unit transfer. A clearing account takes the credit. */
  debitSide: 1,
  /** The credit side of a cross-unit transfer. A clearing account takes the debit. */
  creditSide: 2,
  // The kinds from `reservation` on are not transfers. They only change pending amounts, so that
  // the balances at any time can be computed from the rows alone. No look-up by id finds them.
  /**
   * Reserves the amount of a cross-unit transfer as pending, against a clearing account, in the
   * unit where it starts. Written only before RuleVersion.serializable.
   */
  reservation: 3,
  /**
   * Returns the amount of a `reservation` row after the deciding unit refused the transfer. Both
   * rows have the same record.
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
   * No `reservation` row preceded this row, and its record has the timestamp from the unit where
   * the transfer started. Set on all rows of multi-unit chains. Also set on a single cross-unit
   * transfer's row in its originating unit, unless it is imported or balances both sides, which
   * never have a reservation.
   */
  chained: 1 << 8,
} as const;
/** Bit position of the clearing account's number in a transfer row's `TransferRowWord.kind`. */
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
   * Row timestamp (u64) of the account's latest transfer row in this unit, or 0 if there is none.
   */
  latestTransfer: 32,
  transferCount: 34,
  /**
   * The account's index in its unit, from 0 in order of creation. Its SQLite rowid is this plus 1.
   */
  handle: 35,
} as const;

/**
 * Number of an account's transfer rows between two snapshots of its balances (HISTORY rows). An
 * account with the flag `history` gets a snapshot for every row.
 */
export const HISTORY_EVERY = 64;
export const HISTORY_ROW_WORDS = 4 + BALANCES_WORDS;
export const HistoryRowWord = {
  handle: 0,
  rowTimestamp: 2,
  balances: 4,
} as const;

/**
 * Size in words of a PENDING row, which records a pending transfer's state. One is written when the
 * transfer is booked, and a second, which supersedes it, when it is resolved.
 */
export const PENDING_ROW_WORDS = 8;
export const PendingRowWord = {
  /** Row timestamp (u64) of the pending transfer. */
  timestamp: 0,
  /** A PendingState, followed by a zero word. */
  state: 2,
  /** Time (u64, ns) at which the transfer expires. 0: never. */
  deadline: 4,
  /**
   * Row timestamp (u64) of the post, void or expiry that resolved the transfer. 0 while it is
   * pending.
   */
  resolved: 6,
} as const;

/**
 * Size in words of a TIMEOUT row. At startup the state machine loads one for each pending transfer
 * that has a deadline.
 */
export const TIMEOUT_ROW_WORDS = 4;
export const TimeoutRowWord = {
  /** Row timestamp (u64) of the pending transfer. */
  timestamp: 0,
  deadline: 2,
} as const;

/**
 * Size in words of a REQUESTED row, which keeps the amount that the client sent when a balancing
 * transfer, post or void booked a different one.
 */
export const REQUESTED_ROW_WORDS = 8;
export const RequestedRowWord = {
  /**
   * Row timestamp (u64) of the transfer, or of its `reservation` row if it had one. Followed by 2
   * zero words.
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
 * Size in words of an OPEN row, which the originating unit keeps for each cross-unit transfer
 * (crossing) from prepare to complete.
 */
export const OPEN_ROW_WORDS = 14 + RECORD_WORDS;
export const OpenRowWord = {
  farUnit: 0,
  /** The CrossingKind in the low 16 bits, and OpenFlag bits in the high 16. */
  kindAndFlags: 1,
  sequence: 2,
  /** The transfer or account record that is sent to the deciding unit. */
  record: 4,
  /**
   * The previous unit on a multi-unit chain's route, which waits for this unit's decision. 0 if the
   * crossing started here.
   */
  requester: 36,
  /**
   * Number (from 0) of the local clearing account that represents the other unit's side of a new
   * transfer.
   */
  clearing: 37,
  /** Sequence (u64) under which the previous unit on the chain's route sent this member, or 0. */
  requesterSequence: 38,
  /**
   * For a post, void or expiry: the amount (u128) that the pending transfer reserved here. In a
   * chain it stays pending until the chain is decided, and is 0 if this unit has no side of the
   * pending transfer.
   */
  released: 40,
  /**
   * For an earmarked (reserved) transfer or a balancing chain member: the amount (u128) that the
   * client requested. Shares its words with `released`.
   */
  requested: 40,
  /** Time (u64, ns) at which this unit opened the cross-unit transfer. */
  openedAt: 44,
} as const;
export const OpenFlag = {
  balances: 1 << 0,
  /**
   * Earlier events of the same request were unfinished, so the deciding unit needs this transfer's
   * ordering hints.
   */
  dependent: 1 << 1,
  /** The chain visits its units only to confirm a provisional refusal, and is never booked. */
  confirming: 1 << 2,
  /** This member of a chain that only confirms a refusal has reserved no money in this unit. */
  noMoney: 1 << 3,
  /** This member of a chain that only confirms a refusal has not locked its id in this unit. */
  noId: 1 << 4,
  /**
   * The record's ledger was replaced by that of this unit's account, which differs from the
   * requested one. The next unit uses it to choose between the two ledger refusals.
   */
  otherLedger: 1 << 5,
  /**
   * A balancing chain member's amount is below what this unit's side allows, so the unit of the
   * other side must verify that its own side causes the cap.
   */
  guessed: 1 << 6,
  /**
   * An expiry that the other unit has not applied yet. The money that it freed counts as undecided
   * until then.
   */
  undelivered: 1 << 7,
} as const;
/**
 * Size in words of an open cross-unit transfer in memory: its OPEN row, then the ordering hints
 * (HintWord) that the leader forwards with it. The hints affect no result in this unit, and are
 * lost in a restart.
 */
export const OPEN_HINTED_WORDS = OPEN_ROW_WORDS + 3;

/**
 * Size in words of a DECISION row. The deciding unit keeps one for each cross-unit transfer until
 * the originating unit acknowledges it, so that a repeated request gets the same answer.
 */
export const DECISION_ROW_WORDS = 12;
export const DecisionRowWord = {
  homeUnit: 0,
  status: 1,
  sequence: 2,
  /** Time (u64, ns) of the decision. If it booked a single transfer, the timestamp of that row. */
  timestamp: 4,
  /** A CrossingKind, followed by a zero word. */
  kind: 6,
  /** The amount (u128) booked by a transfer that balances both sides. 0 for all other transfers. */
  amount: 8,
} as const;

/**
 * Size in words of a CHANNEL row: this unit's sequence counters for cross-unit transfers to and
 * from one other unit.
 */
export const CHANNEL_ROW_WORDS = 8;
export const ChannelRowWord = {
  otherUnit: 0,
  /** The last sequence (u64) that this unit assigned to a transfer to the other unit. */
  lastSequence: 2,
  /**
   * The sequence (u64) up to which this unit has discarded its decisions on transfers from the
   * other unit.
   */
  forgottenThrough: 4,
  /**
   * Number (u64) of assigned sequences whose crossings wrote no row when they opened: chain members
   * and the kind `earmarked`.
   */
  chained: 6,
} as const;

/**
 * Size in words of a TOTAL row: the summed balances of all accounts with one ledger and code, or of
 * a ledger's clearing accounts for one other unit. Each sum is a u160, because it adds many u128.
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
 * Size in words of the header of a seal, a unit's snapshot at an epoch. The header is followed by
 * TOTAL rows (sorted by ledger, unit and code), OPEN rows, DECISION rows that the originating units
 * may not have completed, and zeros up to a multiple of SEAL_CHUNK_WORDS.
 */
export const SEAL_HEADER_WORDS = 12;
export const SealWord = {
  epoch: 0,
  /**
   * The epoch of the unit's previous seal. This seal serves for every epoch after that one, up to
   * its own.
   */
  after: 1,
  /** Log index (u64) of the entry that made the seal. */
  index: 2,
  /** Time (u64, ns) of the seal. It includes exactly the events with a lower timestamp. */
  timestamp: 4,
  totalCount: 6,
  openCount: 7,
  decisionCount: 8,
} as const;
/** Size in words of the fixed-length chunks in which an epoch seal (balance snapshot) is stored. */
export const SEAL_CHUNK_WORDS = 60;
export const SEAL_ROW_WORDS = 4 + SEAL_CHUNK_WORDS;
export const SealRowWord = {
  epoch: 0,
  chunks: 1,
  /** Index (u64) of this chunk within its seal, from 0. */
  chunk: 2,
  words: 4,
} as const;
/** Number of most recent epoch seals (balance snapshots) that each unit keeps. */
export const SEALS_KEPT = 16;

/**
 * Size in words of an EVENT row, which passes to the audit log a state change that has no transfer
 * row. Rows are numbered from 1 without gaps. Content longer than one body continues in the
 * following rows.
 */
export const EVENT_ROW_WORDS = 40;
export const EventRowWord = {
  sequence: 0,
  /** Row timestamp (u64) of the newest transfer row before the event, or 0 if there is none. */
  rowTimestamp: 2,
  /** The kind of audit record (RECORD_KIND) that the event becomes. */
  kind: 4,
  /**
   * For a `remainder` (the unposted rest of a pending transfer), the post's `TransferRowWord.kind`.
   * 0 for all other events.
   */
  rowKind: 5,
  /** Number of rows that the event occupies. */
  chunks: 6,
  /** Index of this row among its event's rows, from 0. */
  chunk: 7,
  /**
   * Start of the audit record's body (BODY_WORDS words), without the hashes that the audit log
   * adds.
   */
  body: 8,
} as const;

/** Number of hash slots, which map account ids to units. */
export const SLOT_COUNT = 1_024;
/** The highest unit number. Units are numbered from 1, because 0 is the cluster registry. */
export const UNIT_MAX = 65_535;
