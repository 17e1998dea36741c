/**
 * Version of the audit log's record format, which this file lays out as little-endian 32-bit words.
 * The format is frozen, because a record must hash the same for ever.
 * docs/reference/audit-format.md explains the fields.
 */

export const AUDIT_VERSION = 1;

export const RECORD_KIND = {
  transfer: 1,
  account: 2,
  remainder: 3,
  burnt: 4,
  refusal: 5,
  slots: 6,
  rules: 7,
  seal: 8,
  keys: 9,
  /**
   * One snapshot of all units. Occurs only in the cluster-wide audit log, never in a unit's own.
   */
  epoch: 10,
  /**
   * A transfer's remittance information (note) was stored. The record has only its header and hash.
   */
  note: 11,
  erasure: 12,
} as const;

export const AUDIT_RECORD_WORDS = 40;
export const AuditRecordWord = {
  /** The format version in bits 0 to 7, and the RECORD_KIND in bits 8 to 15. */
  head: 0,
  rowKind: 1,
  /** Time of the record (u64, ns). */
  time: 2,
  /** Start of the audit record's body: 32 words, whose layout depends on the record's kind. */
  body: 4,
  requested: 36,
} as const;
export const BODY_WORDS = 32;

export const SALT_BYTES = 16;
export const ENTRY_BYTES = SALT_BYTES + AUDIT_RECORD_WORDS * 4;
export const HASH_BYTES = 32;

/**
 * Word offsets in the body of a `slots` audit record, which commits to the table that assigns hash
 * slots to units.
 */
export const SlotsBodyWord = { contentHash: 0, contentBytes: 8 } as const;

/**
 * Word offsets in the body of the audit record for a unit's balance snapshot (seal). The state
 * machine writes the fields up to `contentBytes`, and the audit log computes the hashes.
 */
export const SealBodyWord = {
  epoch: 0,
  after: 1,
  /** Time (u64, ns) at which the unit took the balance snapshot. */
  timestamp: 2,
  accountCount: 4,
  contentBytes: 5,
  /**
   * Links to the unit's previous balance snapshot: the index (u64) of its record in the audit log,
   * plus 1. 0 if there is none.
   */
  sealBefore: 6,
  contentHash: 8,
  accountsRoot: 16,
  totalsRoot: 24,
} as const;

/**
 * Size in words of one account's state, as it is hashed into a unit's audited balance snapshot
 * (seal).
 */
export const SEALED_ACCOUNT_WORDS = 32;
export const SealedAccountWord = {
  id: 0,
  ledger: 4,
  /**
   * The code in the low 16 bits. For a clearing account, the high 16 bits are the unit that it
   * represents.
   */
  codeAndUnit: 5,
  postings: 6,
  /** Debits pending, debits posted, credits pending and credits posted, a u128 each. */
  balances: 8,
  head: 24,
} as const;
