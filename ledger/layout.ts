/**
 * ledger/ is double-entry bookkeeping for one unit, which is a shard of the accounts, as a
 * deterministic state machine. It knows nothing of Raft, networks or disks, and has no clock: time
 * comes with each entry. Replicas that apply the same entries give the same results and hold the
 * same balances, and compare digests to find out if they don't (digest.ts, comparison.ts).
 *
 * Each movement debits one account and credits another of the same ledger by the same amount. An
 * account's id decides its unit (slot.ts; spread.ts has the exception), and a clearing account
 * stands in for the accounts of another unit. So debits equal credits in every unit and ledger
 * after every entry. A refusal is a status (status.ts). An exception out of apply means a bug or
 * corrupt data, and the process must stop.
 *
 * machine/ applies entries to state/ and ids/, by the rules in accounts/, transfers/ and
 * crossings/. books/ hands the changes to storage, audit/ makes them provable, and backup/ rebuilds
 * a unit from its audit records. The files beside this one are the forms and the arithmetic that
 * they share: entry.ts is what goes in, and write-batch.ts what comes out. Begin with machine/machine.ts.
 *
 * The packed forms that travel through the log, the machine and the books are arrays of
 * little-endian 32-bit words, so that no event needs an object and no amount needs a BigInt. A u128
 * takes four words and a u64 two, least significant first. Offsets and sizes count words unless
 * they say bytes.
 *
 * These are formats of the log and the disk: a change needs a new rule version. So does a change of
 * what an entry does, since old entries are replayed and two releases may replicate one unit.
 */

export const WORD_BYTES = 4;

/** A transfer or an account takes 128 bytes. */
export const RECORD_WORDS = 32;
export const RECORD_BYTES = RECORD_WORDS * WORD_BYTES;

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
  /** The code is in the low 16 bits, the flags are in the high ones. */
  codeAndFlags: 29,
  timestamp: 30,
} as const;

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
  /** The code is in the low 16 bits, the flags are in the high ones. */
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
  /** These three follow from the blocks that stand on the account. */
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
  /** The transfer has a note (note.ts). The gateway sets this. */
  noted: 1 << 9,
  /** Both flags block the transfer's debit account: for debits, and for credits. */
  blockingDebit: 1 << 10,
  blockingCredit: 1 << 11,
  /** The debit account's limit does not hold for this transfer. */
  overdrawing: 1 << 12,
  /** The transfer blocks its amount on its debit account, also beyond that account's limit. */
  blockingAmount: 1 << 13,
} as const;

/**
 * A command of the log is a header and then sub-batches, one after the other. Event i of the whole
 * entry, counted over all its sub-batches, has the timestamp `timestamp + i`.
 */
export const ENTRY_HEADER_WORDS = 4;
export const EntryWord = {
  /** The entry is applied by the rules of this RuleVersion. */
  ruleVersion: 0,
  subBatchCount: 1,
  /** The first event has this timestamp, in ns since the epoch. */
  timestamp: 2,
} as const;

/**
 * Rules say what entries may hold, and what comes of it. A unit's rule version is that of its last
 * entry: it never falls, and rises once all servers can apply the next rules. So servers of two
 * releases agree, and an older one can be told that it is too old. Versions by which no code
 * branches any more have no name here; docs/reference/compatibility.md lists all.
 */
export const RuleVersion = {
  /**
   * The first release led new units by these rules until all their replicas had been heard. Chains,
   * imported transfers and such that balance both sides do not go between units then, and nothing
   * is sealed.
   */
  first: 8,
  /** The rules of release 0.1.0, which every release can apply. */
  common: 15,
  /**
   * An account that is asked for again must have been `closed` from the start, or not, as it is
   * asked for.
   */
  closedFirst: 16,
  /**
   * A unit begins another clearing account where the amount does not fit on the one it has
   * (transfers/clearing.ts).
   */
  moreClearing: 16,
  /**
   * No result rests on an open crossing, and no crossing has a `reservation` (crossings/reserve.ts).
   */
  serializable: 20,
  /**
   * A burnt id is refused as such while a post or void searches for it, also if it has left memory.
   */
  arbiter: 22,
  /** Transfers may have notes, and notes may be erased. */
  notes: 23,
  /** Accounts may be blocked. */
  blocks: 23,
  /** Old rows may be archived (horizon.ts). */
  horizon: 24,
  /**
   * A horizon may keep remote notes (horizon.ts), and units search the notes behind it for erasures.
   */
  keptNotes: 25,
  /** Transfers may be `overdrawing`, and amounts may be blocked. */
  overdrawing: 25,
  /** Leaders that were upgraded to these rules send each far unit a Decide without crossings. */
  reminders: 25,
  /** Servers ask each other for their replicas' digests. No rule of the ledger changes. */
  comparedReplicas: 26,
  /** Replicas give what links a bundle to an older checkpoint. No rule of the ledger changes. */
  linkedBundles: 26,
  /** The registry can reserve a ledger for the bank. No rule of the ledger changes. */
  reservedLedgers: 26,
  /** A grant can name a group. No rule of the ledger changes. */
  groupGrants: 26,
  /** Leaders report the results of a bundle as they come. No rule of the ledger changes. */
  partialResults: 26,
  /** Servers tell when their reserve of memory is spent. No rule of the ledger changes. */
  memoryReserve: 26,
  /** Servers tell the registry how far backups have come. No rule of the ledger changes. */
  backupMarks: 26,
  /** This release can apply no newer rules. */
  last: 26,
} as const;

/**
 * A sub-batch is what one client request asks of one unit, or one step of crossings. Its border is
 * never moved.
 */
export const SUB_BATCH_HEADER_WORDS = 4;
export const SubBatchWord = {
  /** The kind is in the low 16 bits, the flags are in the high ones. */
  kindAndFlags: 0,
  /** A sub-batch takes a timestamp for each of its events. */
  count: 1,
  bodyWords: 2,
  /** A step of a crossing names the other unit, a unitInit its own one, and all others name 0. */
  unit: 3,
} as const;

export const SubBatchKind = {
  /**
   * The first entry of every unit tells which slots it owns. The body has SLOT_COUNT units as u16;
   * the count is 0.
   */
  unitInit: 1,
  /** The body has `count` account records. */
  createAccounts: 2,
  /** The body has `count` transfer records. */
  createTransfers: 3,
  /**
   * The far unit is to decide crossings of the home unit `unit`. The body has DECIDE_HEADER_WORDS,
   * then `count` items.
   */
  decide: 4,
  /**
   * The home unit is to complete crossings to the far unit `unit`. The body has `count` items of
   * COMPLETE_ITEM_WORDS, then amounts if the flag says so.
   */
  complete: 5,
  /**
   * Pending transfers are to expire, ascending by deadline and timestamp, as the leader saw them:
   * apply skips those that are resolved by then. The body has `count` items of EXPIRE_ITEM_WORDS.
   */
  expire: 6,
  /**
   * The leader tells its digest after an earlier entry, so that each replica can compare its own.
   * This changes nothing. The body has COMPARE_WORDS; the count is 0.
   */
  compare: 7,
  /**
   * The unit is to seal an epoch (state/seals.ts), unless it has a seal of that one or of a later
   * one. The body has SEAL_WORDS; the count is 1.
   */
  seal: 8,
  /**
   * The audit log gets its next key. The machine only keeps its generation, which counts up from 0.
   * The body has KEYS_WORDS; the count is 1.
   */
  keys: 9,
  /**
   * Gives accounts to waiting requests for the rest of this entry (state/priorities.ts). The body has
   * `count` items of PRIORITY_ITEM_WORDS.
   */
  priorities: 10,
  /** Notes of this unit are to be erased. The body has `count` items of ERASURE_WORDS (note.ts). */
  eraseNotes: 11,
  /** The unit is to adopt a horizon. The body has HORIZON_WORDS (horizon.ts); the count is 0. */
  horizon: 12,
} as const;

export const SubBatchFlag = {
  /** Each result is to tell both accounts' balances after its event. */
  balances: 1 << 0,
  /** The request's first event is `imported`, so all of its events must be. */
  imported: 1 << 1,
  /**
   * The sub-batch has whole chains of transfers or accounts that touch more units than this one.
   */
  overUnits: 1 << 2,
  /**
   * The accounts are spread ones that the unit of their slots has created: this unit gets its parts
   * of them.
   */
  parts: 1 << 3,
  /**
   * The body ends with a u128 for each event, which counts for balancing transfers only. In a
   * `complete` it is what the far unit has booked of one that balances both sides. For members of
   * chains over units it is the gateway's guess in a `createTransfers`, and what was asked for in a
   * `decide` (crossings/chain-amount.ts).
   */
  amounts: 1 << 4,
  /**
   * Gateways of the first release mark chains over units so that are longer than 4,096 members. The
   * flag changes nothing.
   */
  long: 1 << 5,
  /**
   * The records of a `createTransfers` are followed by the words of HintWord. A `decide` has the
   * same hints in its header and items. This needs RuleVersion.serializable.
   */
  hints: 1 << 6,
  /**
   * The body of a `createTransfers` ends, after hints and amounts, with a note for each record that
   * has the flag `noted`, in order. Without this such a record is refused with `reserved_flag`.
   * A `decide` has no notes. Its flag makes the far unit adopt RuleVersion.notes first.
   */
  notes: 1 << 7,
  /**
   * A server of the unit has no memory for more accounts, so a `createAccounts` or `decide` refuses
   * new ones. The unit's leader sets this, from RuleVersion.horizon on.
   */
  memoryFull: 1 << 8,
  /**
   * A transfer of a `createTransfers` has a flag of RuleVersion.overdrawing. A leader of release 0.4.0
   * whose unit has an older version adopts that one first.
   */
  overdrawing: 1 << 9,
} as const;

/** A gateway gives these hints about the transfers of a sub-batch. */
export const HintWord = {
  /** This tells how long the request has waited (state/priorities.ts); 0: it is new. */
  ticket: 0,
  /** Every transfer or chain is expected to be refused in this way (doubt.ts), unless this is 0. */
  doubt: 1,
  /** From here on each event has a word that tells what precedes it in its request (earlier.ts). */
  earlier: 2,
} as const;

/** An item of `priorities` has an account's handle, and the turn as in EarmarkWord.turn. */
export const PRIORITY_ITEM_WORDS = 2;

/** A `decide` begins with the sequence (u64) through which the home unit has completed all. */
export const DECIDE_HEADER_WORDS = 4;
/** The home unit tells the epoch in which it asked. */
export const DECIDE_EPOCH_WORD = 2;
/** This is HintWord.doubt. */
export const DECIDE_DOUBT_WORD = 3;
/** The kind of a crossing tells what it brings to the far unit. */
export const CrossingKind = {
  /**
   * A new transfer whose amount a `reservation` has reserved. Rules before RuleVersion.serializable open
   * these.
   */
  transfer: 0,
  /**
   * The home unit has posted or voided a pending transfer that had crossed, and the far unit does
   * the same. From RuleVersion.serializable on only imports do; others go as a chain of one.
   */
  resolution: 1,
  /**
   * A pending transfer that had crossed has expired in its home unit. The record is its own, but
   * for the timestamp, which is the expiry's.
   */
  expiry: 2,
  /**
   * The record is a member of a chain of transfers over units: all members come together, in order.
   */
  chain: 3,
  /**
   * The record is a new transfer's, with the timestamp that it got where it started. The far unit
   * tests it by all rules of its side. Its amount is earmarked (state/earmarks.ts), and no row tells
   * of it. Before RuleVersion.serializable only imports and transfers that balance both sides did so.
   */
  earmarked: 4,
  /** The record is a new account, which is a member of a chain over units. */
  account: 5,
} as const;

export const DECIDE_ITEM_WORDS = 4 + RECORD_WORDS;
export const DecideItemWord = {
  sequence: 0,
  /** The lowest 8 bits are a CrossingKind, the next 8 are OpenFlag, and the rest is the ticket. */
  kind: 2,
  /** This is as in HintWord. */
  earlier: 3,
  record: 4,
} as const;
/**
 * An item of a `complete` has the sequence (u64), the far unit's status, and its epoch when it
 * answered.
 */
export const COMPLETE_ITEM_WORDS = 4;
export const COMPLETE_EPOCH_WORD = 3;
/**
 * An item of an `expire` has the row timestamp of the pending transfer (u64), and two zero words.
 */
export const EXPIRE_ITEM_WORDS = 4;
/** A `compare` has the index of an entry (u64), and both words of the leader's digest after it. */
export const COMPARE_WORDS = 4;
/** A `seal` has the epoch, and three zero words. */
export const SEAL_WORDS = 4;
/**
 * A `keys` has the generation, the new public key (8 words), and a signature by the old key (16
 * words).
 */
export const KEYS_WORDS = 25;

/** A request has at most this many events, and so has a sub-batch. */
export const EVENTS_PER_REQUEST_MAX = 8_190;
/**
 * An entry's payload takes further sub-batches up to this size. A full request of 8,190 records
 * fits, with both headers.
 */
export const ENTRY_BYTES_FULL = 1 << 20;
/**
 * An entry is longer than ENTRY_BYTES_FULL only where it has one sub-batch alone: the `decide` of a
 * chain of 8,190 members.
 */
export const ENTRY_BYTES_MAX = 5 << 18;

/** Results of accounts, transfers, decisions and completions share one form. */
export const RESULT_WORDS = 8;
export const ResultWord = {
  status: 0,
  /**
   * With the status `exists` this is the original's timestamp. A transfer that crossed has the one
   * at which it was reserved.
   */
  timestamp: 1,
  /** With ResultFlag.amount a u128 stands in place of the timestamp, unit and sequence. */
  amount: 1,
  /**
   * A crossing that was opened or completed names its far unit, a decision the home unit, and all
   * others 0.
   */
  unit: 3,
  /** This is the sequence (u64) of the crossing on its channel, or 0. */
  sequence: 4,
  /**
   * These are bits of ResultFlag. Where an amount hides the timestamp of an event that must be sent
   * again, the high 16 are its ticket.
   */
  flags: 6,
  /** This is the unit's epoch after the event, or 0 if the event failed with its chain. */
  epoch: 7,
} as const;
export const ResultFlag = {
  debitBalances: 1 << 0,
  creditBalances: 1 << 1,
  /**
   * A decision tells the amount that was booked, because the unit that asked can't know it. A
   * balancing member of a chain that must be sent again tells the next guess.
   */
  amount: 1 << 2,
} as const;

/** The four u128 are debits pending, debits posted, credits pending and credits posted. */
export const BALANCES_WORDS = 16;
/** A result with balances is followed by the debit account's, then by the credit account's. */
export const RESULT_WITH_BALANCES_WORDS = RESULT_WORDS + 2 * BALANCES_WORDS;

/** A transfer has the same form in memory and in the books. */
export const TRANSFER_ROW_WORDS = 40;
export const TransferRowWord = {
  record: 0,
  /**
   * This is the row timestamp (u64) of the debit account's previous row in this unit; 0: there is
   * none.
   */
  previousDebit: 32,
  previousCredit: 34,
  /**
   * The lowest 8 bits are a Leg, the next one is RowKindFlag.chained, 7 bits number the clearing
   * account that the leg is on, from 0, and the high 16 name the other unit.
   */
  kind: 36,
  /** In a row that is stored by itself this is the CRC-32 of the 37 words before it. */
  crc: 37,
  /**
   * In rows that a look-up or a scan gives this is a PendingState. In folds and in the machine's
   * own rows it is 0.
   */
  pendingState: 37,
  /**
   * The row is keyed by when this unit booked it (u64), so that rows ascend in the order of
   * booking. An imported transfer has its own timestamp here; where newer rows were booked while it
   * crossed, it has the next one after them. This differs from the record's timestamp only for
   * crossings and expiries.
   */
  rowTimestamp: 38,
} as const;
/** A row that is stored by itself has all words but its key. */
export const TRANSFER_ROW_STORED_WORDS = 38;

export const RowKind = {
  /** The debit account and the credit account are in this unit. */
  both: 0,
  /** The debit account of a crossing is here, and a clearing account stands for the credit side. */
  debitSide: 1,
  /** The credit account of a crossing is here, and a clearing account stands for the debit side. */
  creditSide: 2,
  // Rows of the legs from `reservation` on are no transfers: they only move pending amounts, so that the
  // rows alone tell the balances of any time. No look-up by id finds them (hasOwnId).
  /**
   * A crossing of the kind `transfer` is reserved: its amount becomes pending where it starts,
   * against a clearing account.
   */
  reservation: 3,
  /**
   * The far unit has refused a crossing, and what its `reservation` reserved is given back. The record is
   * the same.
   */
  release: 4,
  /** A pending transfer has expired. The record is its own, with its own timestamp. */
  expiry: 5,
  /**
   * A pending transfer that had crossed has expired in its home unit, where a clearing account is
   * on the credit side.
   */
  debitSideExpiry: 6,
  /**
   * A pending transfer that had crossed has expired in its far unit, where a clearing account is on
   * the debit side.
   */
  creditSideExpiry: 7,
} as const;
export const RowKindFlag = {
  /**
   * No `reservation` went before the row, and its record has the timestamp that the transfer got where it
   * started. All rows of chains over units have this flag, and so has the row of a single crossing
   * in the unit where it started, unless its own flags tell that it had no hold (row-kind.ts).
   */
  chained: 1 << 8,
} as const;
/** The number of the leg's clearing account begins at this bit of TransferRowWord.leg. */
export const CLEARING_NUMBER_SHIFT = 9;
/**
 * A ledger has at most this many clearing accounts for each other unit. This must be a power of
 * two.
 */
export const CLEARING_ACCOUNTS_MAX = 128;

/** Only pending transfers have a state other than `none`. */
export const PendingState = { none: 0, pending: 1, posted: 2, voided: 3, expired: 4 } as const;
export type PendingState = (typeof PendingState)[keyof typeof PendingState];

export const ACCOUNT_ROW_WORDS = 36;
export const AccountRowWord = {
  record: 0,
  /**
   * This is the row timestamp (u64) of the account's latest transfer in this unit; 0: there is
   * none.
   */
  latestTransfer: 32,
  transferCount: 34,
  /**
   * Accounts are numbered from 0 in the order of their creation in the unit. Their rowid in the
   * books is one more.
   */
  handle: 35,
} as const;

/**
 * Every 64th row of an account leaves its balances in the sparse history. Of an account with the
 * flag `history` every row does.
 */
export const HISTORY_EVERY = 64;
export const HISTORY_ROW_WORDS = 4 + BALANCES_WORDS;
export const HistoryRowWord = {
  handle: 0,
  rowTimestamp: 2,
  balances: 4,
} as const;

/**
 * A pending transfer has one row from when it was booked, and another from when it was resolved.
 * The last one counts.
 */
export const PENDING_ROW_WORDS = 8;
export const PendingRowWord = {
  /** This is the row timestamp of the pending transfer. */
  timestamp: 0,
  /** This is a PendingState, and the word after it is 0. */
  state: 2,
  /** The transfer expires at this time (u64, ns); 0: never. */
  deadline: 4,
  /** This is the row timestamp (u64) of what resolved the transfer; 0 while it is pending. */
  resolved: 6,
} as const;

/** The machine is loaded with a row for each pending transfer that is to expire. */
export const TIMEOUT_ROW_WORDS = 4;
export const TimeoutRowWord = {
  /** This is the row timestamp of the pending transfer. */
  timestamp: 0,
  deadline: 2,
} as const;

/**
 * Balancing transfers, posts and voids may book another amount than was asked for. These rows keep
 * that one.
 */
export const REQUESTED_ROW_WORDS = 8;
export const RequestedRowWord = {
  /**
   * This is the row timestamp of the transfer, or of its `reservation` if it had one. The two words after
   * it are 0.
   */
  timestamp: 0,
  amount: 4,
} as const;

/** An id is burnt if its transfer failed with a transient status: it can never succeed later. */
export const FAILED_ID_ROW_WORDS = 8;
export const FailedIdRowWord = { id: 0, timestamp: 4 } as const;

/** The home unit has a row for each of its open crossings. */
export const OPEN_ROW_WORDS = 14 + RECORD_WORDS;
export const OpenRowWord = {
  farUnit: 0,
  /** The CrossingKind is in the low 16 bits, the bits of OpenFlag are in the high ones. */
  kindAndFlags: 1,
  sequence: 2,
  /** The far unit gets this record (CrossingKind). */
  record: 4,
  /**
   * If another unit has asked this one to decide the chain, these are that unit and its sequence
   * (u64). Else they are 0.
   */
  askedBy: 36,
  /**
   * This numbers the clearing account, from 0, that stands here for the other unit's side of a new
   * transfer.
   */
  clearing: 37,
  askedSequence: 38,
  /**
   * A resolution tells what was reserved here, until the far unit has followed. In a chain the
   * amount stays pending until the chain is decided; it is 0 where the unit has no side of the
   * pending transfer.
   */
  released: 40,
  /** An earmarked transfer, or a balancing member of a chain, tells what was asked for. */
  requested: 40,
  /** This unit opened the crossing at this time (u64, ns). */
  openedAt: 44,
} as const;
export const OpenFlag = {
  balances: 1 << 0,
  /** Earlier events of its request were unfinished, so the far unit needs its hints. */
  follows: 1 << 1,
  /** The chain only goes round to confirm a refusal (doubt.ts), and is never booked. */
  doomed: 1 << 2,
  /** The member of a doomed chain has earmarked nothing here. */
  noMoney: 1 << 3,
  /** The member of a doomed chain does not even claim its id here. */
  noId: 1 << 4,
  /** The record has the ledger of this unit's account, which is not the one that was asked for. */
  otherLedger: 1 << 5,
  /** The member's amount is less than this unit's side allows: the other side must explain it. */
  guessed: 1 << 6,
  /** What an expiry has freed counts as undecided until the far unit has followed. */
  untold: 1 << 7,
} as const;
/**
 * In memory an open row is followed by the words of HintWord, for the leader to send along. They
 * decide nothing in this unit, and are lost with a restart.
 */
export const OPEN_HINTED_WORDS = OPEN_ROW_WORDS + 3;

/** The far unit keeps each decision until the home unit has acknowledged its sequence. */
export const DECISION_ROW_WORDS = 12;
export const DecisionRowWord = {
  homeUnit: 0,
  status: 1,
  sequence: 2,
  /**
   * The far unit decided at this time (u64, ns). If it booked anything this is the row's timestamp.
   */
  timestamp: 4,
  /** This is a CrossingKind, and the word after it is 0. */
  kind: 6,
  /** The amount that a transfer which balances both sides has booked; 0 for all others. */
  amount: 8,
} as const;

/** Each of two units has a row for its own part of the channel between them. */
export const CHANNEL_ROW_WORDS = 8;
export const ChannelRowWord = {
  otherUnit: 0,
  /** This is the last sequence that this unit gave out as a home unit. */
  lastSequence: 2,
  /** As a far unit this one has forgotten its decisions through this sequence. */
  forgottenThrough: 4,
  /**
   * This many (u64) of the sequences given out were for crossings that no row tells of: members of
   * chains, and the kind `earmarked`.
   */
  chained: 6,
} as const;

/**
 * A total is the sum over all accounts of one ledger and code, or over the clearing accounts for
 * one other unit. Its four numbers are u160, because many u128 add up.
 */
export const TOTAL_ROW_WORDS = 24;
export const TotalRowWord = {
  ledger: 0,
  /**
   * The code is in the low 16 bits. The high ones name the other unit of clearing accounts, and are
   * 0 for all others.
   */
  codeAndUnit: 1,
  /** This many accounts are in the total. The word after it is 0. */
  accounts: 2,
  debitsPending: 4,
  debitsPosted: 9,
  creditsPending: 14,
  creditsPosted: 19,
} as const;

/**
 * A seal is what a unit keeps of one moment: a header, TOTAL rows by ledger, unit and code, OPEN
 * rows, DECISION rows of what the home units may not have completed, and zeros up to a whole number
 * of SEAL_PART_WORDS.
 */
export const SEAL_HEADER_WORDS = 12;
export const SealWord = {
  epoch: 0,
  /** This was the unit's epoch before: the seal is that of all epochs after it too. */
  after: 1,
  /** The seal was made in the entry of this index (u64). */
  index: 2,
  /** The seal has all that has a lower timestamp (u64, ns), and nothing else. */
  timestamp: 4,
  totalCount: 6,
  openCount: 7,
  decisionCount: 8,
} as const;
/** The books cut a seal into rows of one length. */
export const SEAL_PART_WORDS = 60;
export const SEAL_ROW_WORDS = 4 + SEAL_PART_WORDS;
export const SealRowWord = {
  epoch: 0,
  parts: 1,
  /** Parts are numbered (u64) from 0. */
  part: 2,
  words: 4,
} as const;
/** Each unit keeps so many of its newest seals. */
export const SEALS_KEPT = 16;

/**
 * An event row tells the audit log what changed the unit's state and left no transfer row. Events
 * are numbered from 1 without a gap. What is longer than one body goes on in the bodies of the
 * following rows.
 */
export const EVENT_ROW_WORDS = 40;
export const EventRowWord = {
  sequence: 0,
  /**
   * This is the row timestamp (u64) of the newest transfer row before the event; 0: there was none.
   */
  rowTimestamp: 2,
  /** This is a RECORD_KIND of audit-layout.ts. */
  kind: 4,
  /** The leg of a remainder is as in TransferRowWord; all other events have 0. */
  leg: 5,
  /** The event has `parts` rows, and this one is number `part`, from 0. */
  parts: 6,
  part: 7,
  /** The body has the BODY_WORDS of audit-layout.ts, as in the record, but without hashes. */
  body: 8,
} as const;

export const SLOT_COUNT = 1_024;
/** Units are numbered from 1, because 0 is the registry. */
export const UNIT_MAX = 65_535;
