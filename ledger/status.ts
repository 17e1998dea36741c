/** The results of creating an account. Names and numbers are part of the wire protocol. */
export const AccountStatus = {
  created: 0xffff_ffff,
  linked_event_failed: 1,
  linked_event_chain_open: 2,
  imported_event_expected: 22,
  imported_event_not_expected: 23,
  timestamp_must_be_zero: 3,
  imported_event_timestamp_out_of_range: 24,
  imported_event_timestamp_must_not_advance: 25,
  reserved_field: 4,
  reserved_flag: 5,
  id_must_not_be_zero: 6,
  id_must_not_be_int_max: 7,
  exists_with_different_flags: 15,
  exists_with_different_user_data_128: 16,
  exists_with_different_user_data_64: 17,
  exists_with_different_user_data_32: 18,
  exists_with_different_ledger: 19,
  exists_with_different_code: 20,
  exists: 21,
  flags_are_mutually_exclusive: 8,
  debits_pending_must_be_zero: 9,
  debits_posted_must_be_zero: 10,
  credits_pending_must_be_zero: 11,
  credits_posted_must_be_zero: 12,
  ledger_must_not_be_zero: 13,
  code_must_not_be_zero: 14,
  imported_event_timestamp_must_not_regress: 26,
  spread_flag_must_match_id: 128,
  crossing_chain_unsupported: 129,
  memory_full: 130,
} as const;

/**
 * The results of creating a transfer. Names and numbers are part of the wire protocol, and the
 * order here is the precedence of the refusals (provisional-refusal.ts).
 */
export const TransferStatus = {
  created: 0xffff_ffff,
  linked_event_failed: 1,
  linked_event_chain_open: 2,
  imported_event_expected: 56,
  imported_event_not_expected: 57,
  timestamp_must_be_zero: 3,
  imported_event_timestamp_out_of_range: 58,
  imported_event_timestamp_must_not_advance: 59,
  reserved_flag: 4,
  id_must_not_be_zero: 5,
  id_must_not_be_int_max: 6,
  id_too_old: 136,
  exists_archived: 137,
  exists_with_different_flags: 36,
  exists_with_different_note: 130,
  exists_with_different_pending_id: 40,
  exists_with_different_timeout: 44,
  exists_with_different_debit_account_id: 37,
  exists_with_different_credit_account_id: 38,
  exists_with_different_amount: 39,
  exists_with_different_user_data_128: 41,
  exists_with_different_user_data_64: 42,
  exists_with_different_user_data_32: 43,
  exists_with_different_ledger: 67,
  exists_with_different_code: 45,
  exists: 46,
  id_already_failed: 68,
  flags_are_mutually_exclusive: 7,
  debit_account_id_must_not_be_zero: 8,
  debit_account_id_must_not_be_int_max: 9,
  credit_account_id_must_not_be_zero: 10,
  credit_account_id_must_not_be_int_max: 11,
  accounts_must_be_different: 12,
  pending_id_must_be_zero: 13,
  pending_id_must_not_be_zero: 14,
  pending_id_must_not_be_int_max: 15,
  pending_id_must_be_different: 16,
  timeout_reserved_for_pending_transfer: 17,
  closing_transfer_must_be_pending: 64,
  block_must_be_pending_and_zero: 133,
  amount_block_must_be_pending_and_positive: 139,
  block_has_wrong_accounts: 134,
  ledger_must_not_be_zero: 19,
  code_must_not_be_zero: 20,
  debit_account_not_found: 21,
  credit_account_not_found: 22,
  accounts_must_have_the_same_ledger: 23,
  transfer_must_have_the_same_ledger_as_accounts: 24,
  pending_transfer_not_found: 25,
  pending_transfer_archived: 138,
  pending_transfer_not_pending: 26,
  pending_transfer_has_different_debit_account_id: 27,
  pending_transfer_has_different_credit_account_id: 28,
  pending_transfer_has_different_ledger: 29,
  pending_transfer_has_different_code: 30,
  pending_transfer_has_different_blocking_flags: 135,
  exceeds_pending_transfer_amount: 31,
  pending_transfer_has_different_amount: 32,
  pending_transfer_already_posted: 33,
  pending_transfer_already_voided: 34,
  pending_transfer_expired: 35,
  imported_event_timestamp_must_not_regress: 60,
  imported_event_timestamp_must_postdate_debit_account: 61,
  imported_event_timestamp_must_postdate_credit_account: 62,
  imported_event_timeout_must_be_zero: 63,
  amount_block_needs_debit_limit: 140,
  debit_account_already_closed: 65,
  credit_account_already_closed: 66,
  debit_account_blocked: 131,
  credit_account_blocked: 132,
  overflows_debits_pending: 47,
  overflows_credits_pending: 48,
  overflows_debits_posted: 49,
  overflows_credits_posted: 50,
  overflows_debits: 51,
  overflows_credits: 52,
  overflows_timeout: 53,
  exceeds_credits: 54,
  exceeds_debits: 55,
  crossing_chain_unsupported: 128,
  spread_account_must_not_balance_or_close: 129,
} as const;

/**
 * The success status of both accounts and transfers. Hot paths use this constant, because V8
 * allocates a heap number for each read of a value above 2^31 from a status object.
 */
export const CREATED = 0xffff_ffff;
export const LINKED_EVENT_FAILED = 1;
export const LINKED_EVENT_CHAIN_OPEN = 2;

/**
 * Statuses that pass only between servers, and never reach a client. They use the same result word
 * as public statuses, with numbers that those can't have.
 */
export const InternalStatus = {
  /**
   * The transfer is prepared in this unit, and waits for another unit's decision. This result names
   * that unit and a sequence number, by which the final result is matched later.
   */
  crossing_opened: 0xffff_ff00,
  /**
   * The transfer or account must wait, usually because an in-flight cross-unit operation has locked
   * its id. Nothing was done, and the sender must retry.
   */
  in_flight: 0xffff_ff01,
  /** The event was sent to the wrong unit, and must be routed again. */
  wrong_unit: 0xffff_ff02,
  /**
   * A late duplicate of a request to commit a cross-unit transfer: the sender has already
   * acknowledged the decision, which is therefore discarded. Nothing was done.
   */
  decision_forgotten: 0xffff_ff03,
  /**
   * A duplicate commit or abort of a cross-unit transfer that has already finished. Nothing was
   * done.
   */
  already_complete: 0xffff_ff04,
  /**
   * The transfer needs another unit, but can't go there: its linked chain was sent as one that
   * stays within a unit, or the unit's rules are too old (before RuleVersion.common). Nothing was
   * done.
   */
  not_across_units: 0xffff_ff05,
  /**
   * The pending transfer was not expired, because it has already ended, is not due, or must wait
   * for an in-flight cross-unit transfer.
   */
  not_expired: 0xffff_ff06,
  /**
   * Deadlock avoidance: the transfer or linked chain would have to wait here while it holds
   * reserved amounts in another unit. It is aborted everywhere, and the server that took the
   * request retries it.
   */
  gives_way: 0xffff_ff07,
  /**
   * The result could depend on a cross-unit transfer that may still commit or abort, or on an
   * earlier transfer of the same request. Nothing was done, and the sender retries.
   */
  undecided: 0xffff_ff08,
  /**
   * A transfer in a linked chain is capped at an account's balance in another unit (shard), so its
   * amount had to be guessed, and the guess was wrong. Nothing was done, and the sender retries
   * with the corrected amount.
   */
  amount_differs: 0xffff_ff09,
  /**
   * A refused cross-unit transfer was sent again, so that its other units could check for an
   * earlier failure. Meanwhile the reason for the refusal has gone, as when funds have arrived.
   * Nothing was done, and the sender retries.
   */
  refusal_gone: 0xffff_ff0a,
  /**
   * A rotation of the audit log's signing key was ignored, because it is not for the key's next
   * generation.
   */
  other_key_generation: 0xffff_ff10,
} as const;

/**
 * Exclusive upper bound of the numbers of the statuses that clients see, except the success status.
 * Internal statuses are above it.
 */
const PUBLIC_STATUS_END = 0x100;

/** Whether a status is one that clients see, other than CREATED. That includes `exists`. */
export function isRefusal(status: number): boolean {
  return status < PUBLIC_STATUS_END;
}

/**
 * Whether a client's account or transfer must be sent to its unit again: the status is internal,
 * and the attempt had no effect.
 */
export function needsRetry(status: number): boolean {
  return !isRefusal(status) && status !== CREATED && status !== InternalStatus.crossing_opened;
}

/**
 * The refusals that depend on state that may change. The transfer's id is then recorded as failed,
 * so that a retry can't succeed unexpectedly.
 */
export const TRANSIENT_TRANSFER_STATUSES: readonly number[] = [
  TransferStatus.debit_account_not_found,
  TransferStatus.credit_account_not_found,
  TransferStatus.pending_transfer_not_found,
  TransferStatus.debit_account_already_closed,
  TransferStatus.credit_account_already_closed,
  TransferStatus.debit_account_blocked,
  TransferStatus.credit_account_blocked,
  TransferStatus.exceeds_credits,
  TransferStatus.exceeds_debits,
];
