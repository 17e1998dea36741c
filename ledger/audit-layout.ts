/**
 * These are the forms of the audit log as little-endian 32-bit words; docs/reference/audit-format.md says
 * what they mean. They are frozen: what is hashed once must hash the same for ever.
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
  /** Only the log of epochs has this kind. */
  epoch: 10,
  /** The bodies of these two are defined in note.ts. */
  note: 11,
  erasure: 12,
} as const;

export const AUDIT_RECORD_WORDS = 40;
export const AuditRecordWord = {
  /** The version is in the lowest 8 bits, the kind in the next 8. */
  head: 0,
  leg: 1,
  /** The time is a u64, in ns. */
  time: 2,
  /** The body has BODY_WORDS, and each kind has its own form. */
  body: 4,
  requested: 36,
} as const;
export const BODY_WORDS = 32;

export const SALT_BYTES = 16;
export const ENTRY_BYTES = SALT_BYTES + AUDIT_RECORD_WORDS * 4;
export const HASH_BYTES = 32;

/** A `slots` record has this body. */
export const SlotsBodyWord = { contentHash: 0, contentBytes: 8 } as const;

/**
 * A `seal` record has this body. The audit log itself works out its second half, from `sealBefore`
 * on but for `contentHash`.
 */
export const SealBodyWord = {
  epoch: 0,
  after: 1,
  /** The timestamp is a u64, in ns. */
  timestamp: 2,
  accountCount: 4,
  contentBytes: 5,
  /** This is the index (u64) of the seal before, plus 1; 0: there was none. */
  sealBefore: 6,
  contentHash: 8,
  accountsRoot: 16,
  totalsRoot: 24,
} as const;

/** A seal binds this of each account. */
export const STATE_WORDS = 32;
export const StateWord = {
  id: 0,
  ledger: 4,
  /** The code is in the low 16 bits, the other unit in the high ones, as in TotalRowWord. */
  codeAndUnit: 5,
  postings: 6,
  /** The balances take BALANCES_WORDS. */
  balances: 8,
  head: 24,
} as const;
