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
  /** Occurs only in the cluster-wide log of epochs, never in a unit's audit log. */
  epoch: 10,
  /** A transfer note was stored. note.ts defines the bodies of `note` and `erasure` records. */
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
  /** Start of the body: BODY_WORDS words, whose layout depends on the record's kind. */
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
 * Word offsets in the body of a `seal` audit record (a unit's balance snapshot at an epoch). The
 * state machine writes the fields up to `contentBytes`, and the audit log computes the rest.
 */
export const SealBodyWord = {
  epoch: 0,
  after: 1,
  /** Time of the seal (u64, ns). */
  timestamp: 2,
  accountCount: 4,
  contentBytes: 5,
  /** Index (u64) of the previous seal's record in the audit log, plus 1. 0 for the first seal. */
  sealBefore: 6,
  contentHash: 8,
  accountsRoot: 16,
  totalsRoot: 24,
} as const;

/** Size in words of the per-account state that an epoch seal (balance snapshot) commits to. */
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
