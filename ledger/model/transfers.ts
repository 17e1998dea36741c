import { TransferStatus as S } from '../status.ts';
import {
  AccountBit,
  type AccountFields,
  BLOCKED,
  BLOCKS,
  Flag,
  has,
  isSpread,
  type ModelRequest,
  RESERVED_IDS_FROM,
  SECOND_NS,
  TIMESTAMP_MAX,
  TRANSFER_FLAGS,
  type TransferFields,
  U128_MAX,
} from './fields.ts';
import type { ModelState } from './state.ts';
import { inherited, resolvePending } from './two-phase.ts';

/**
 * Creates a transfer in the tests' reference model, and returns the status. Checks the rules in the
 * order of precedence of their refusals. After a refusal that depends on the current state, such as
 * insufficient funds, the caller marks the id as failed.
 */
export function createTransfer(
  state: ModelState,
  event: TransferFields,
  at: bigint,
  request: ModelRequest,
): number {
  const early = statusBeforeExists(event, request);
  if (early !== null) return early;
  const existing = state.transfers.get(event.id);
  if (existing !== undefined) return compare(event, existing, state.transfers.get(event.pendingId));
  if (state.failedIds.has(event.id)) return S.id_already_failed;
  const timed = has(event, Flag.imported) ? event : { ...event, timestamp: at };
  if (has(event, Flag.post | Flag.void)) return resolvePending(state, timed, at);
  return statusOfFields(event) ?? createNew(state, timed);
}

function createNew(state: ModelState, event: TransferFields): number {
  const debit = state.accounts.get(event.debit);
  if (debit === undefined) return S.debit_account_not_found;
  const credit = state.accounts.get(event.credit);
  if (credit === undefined) return S.credit_account_not_found;
  const record = { ...event, amount: balancedAmount(event, debit, credit) };
  const status = statusOfAccounts(state, record, debit, credit);
  if (status !== null) return status;
  bookNew(state, record, event.amount);
  return S.created;
}

/** Books a validated transfer other than a post or void. */
export function bookNew(state: ModelState, record: TransferFields, requested: bigint): void {
  const { id, amount, timestamp, timeout } = record;
  if (has(record, Flag.closingDebit)) state.setClosed(record.debit, true);
  if (has(record, Flag.closingCredit)) state.setClosed(record.credit, true);
  if (has(record, BLOCKS)) state.setBlock(record, true);
  state.set(state.transfers, id, record);
  const booking = { kind: 'transfer', timestamp, record, requested } as const;
  if (has(record, Flag.pending)) {
    const deadline = timeout === 0 ? null : timestamp + BigInt(timeout) * SECOND_NS;
    state.set(state.pendings, id, { record, state: 'pending', deadline });
    state.book({ ...booking, pending: { id, state: 'pending' } }, amount, 0n);
  } else {
    state.book({ ...booking, pending: null }, 0n, amount);
  }
}

function statusBeforeExists(event: TransferFields, request: ModelRequest): number | null {
  const { timestamp, id } = event;
  const imported = has(event, Flag.imported);
  if (request.imported && !imported) return S.imported_event_expected;
  if (!request.imported && imported) return S.imported_event_not_expected;
  if (!imported && timestamp !== 0n) return S.timestamp_must_be_zero;
  if (imported && (timestamp === 0n || timestamp > TIMESTAMP_MAX)) {
    return S.imported_event_timestamp_out_of_range;
  }
  if (imported && timestamp >= request.timestamp)
    return S.imported_event_timestamp_must_not_advance;
  if ((event.flags & ~TRANSFER_FLAGS) !== 0) return S.reserved_flag;
  if (id === 0n) return S.id_must_not_be_zero;
  if (id === U128_MAX) return S.id_must_not_be_int_max;
  return null;
}

/**
 * Compares an event with the stored transfer of the same id, ignoring timestamps, and returns an
 * `exists` status. A post or void inherits its omitted fields from `pending`.
 */
function compare(
  event: TransferFields,
  existing: TransferFields,
  pending: TransferFields | undefined,
): number {
  if (event.flags !== existing.flags) return S.exists_with_different_flags;
  if (event.pendingId !== existing.pendingId) return S.exists_with_different_pending_id;
  if (event.timeout !== existing.timeout) return S.exists_with_different_timeout;
  const isPlain = pending === undefined || !has(event, Flag.post | Flag.void);
  const given = isPlain ? event : inherited(event, pending);
  if (given.debit !== existing.debit) return S.exists_with_different_debit_account_id;
  if (given.credit !== existing.credit) return S.exists_with_different_credit_account_id;
  const isBalancing = has(existing, Flag.balancingDebit | Flag.balancingCredit);
  const isAmount = isBalancing ? given.amount >= existing.amount : given.amount === existing.amount;
  if (!isAmount) return S.exists_with_different_amount;
  if (given.userData128 !== existing.userData128) return S.exists_with_different_user_data_128;
  if (given.userData64 !== existing.userData64) return S.exists_with_different_user_data_64;
  if (given.userData32 !== existing.userData32) return S.exists_with_different_user_data_32;
  if (given.ledger !== existing.ledger) return S.exists_with_different_ledger;
  if (given.code !== existing.code) return S.exists_with_different_code;
  return S.exists;
}

function statusOfFields(event: TransferFields): number | null {
  const { debit, credit } = event;
  const sweeps =
    Flag.balancingDebit | Flag.balancingCredit | Flag.closingDebit | Flag.closingCredit;
  if (has(event, BLOCKS) && has(event, sweeps | Flag.imported | Flag.overdrawing))
    return S.flags_are_mutually_exclusive;
  if (has(event, Flag.blockingAmount) && has(event, Flag.blockingDebit | Flag.blockingCredit))
    return S.flags_are_mutually_exclusive;
  if (has(event, Flag.overdrawing) && has(event, Flag.balancingDebit))
    return S.flags_are_mutually_exclusive;
  if (debit === 0n) return S.debit_account_id_must_not_be_zero;
  if (debit >= RESERVED_IDS_FROM) return S.debit_account_id_must_not_be_int_max;
  if (credit === 0n) return S.credit_account_id_must_not_be_zero;
  if (credit >= RESERVED_IDS_FROM) return S.credit_account_id_must_not_be_int_max;
  if (debit === credit) return S.accounts_must_be_different;
  if (event.pendingId !== 0n) return S.pending_id_must_be_zero;
  const isPending = has(event, Flag.pending);
  if (event.timeout !== 0 && !isPending) return S.timeout_reserved_for_pending_transfer;
  if (has(event, Flag.closingDebit | Flag.closingCredit) && !isPending) {
    return S.closing_transfer_must_be_pending;
  }
  if (has(event, BLOCKS)) {
    if (has(event, Flag.blockingAmount)) {
      if (!isPending || event.amount === 0n) return S.amount_block_must_be_pending_and_positive;
    } else if (!isPending || event.amount !== 0n) return S.block_must_be_pending_and_zero;
    if (isSpread(debit) || !isSpread(credit)) return S.block_has_wrong_accounts;
  }
  if (event.ledger === 0) return S.ledger_must_not_be_zero;
  if (event.code === 0) return S.code_must_not_be_zero;
  const ofDebit = isSpread(debit) ? Flag.balancingDebit | Flag.closingDebit : 0;
  const ofCredit = isSpread(credit) ? Flag.balancingCredit | Flag.closingCredit : 0;
  return has(event, ofDebit | ofCredit) ? S.spread_account_must_not_balance_or_close : null;
}

function statusOfAccounts(
  state: ModelState,
  event: TransferFields,
  debit: AccountFields,
  credit: AccountFields,
): number | null {
  const { timestamp, amount } = event;
  if (debit.ledger !== credit.ledger) return S.accounts_must_have_the_same_ledger;
  if (debit.ledger !== event.ledger) return S.transfer_must_have_the_same_ledger_as_accounts;
  if (has(event, Flag.imported)) {
    if (state.regresses(timestamp)) return S.imported_event_timestamp_must_not_regress;
    if (timestamp <= debit.timestamp) {
      return S.imported_event_timestamp_must_postdate_debit_account;
    }
    if (timestamp <= credit.timestamp) {
      return S.imported_event_timestamp_must_postdate_credit_account;
    }
    if (event.timeout !== 0) return S.imported_event_timeout_must_be_zero;
  }
  if (has(event, Flag.blockingAmount) && !has(debit, AccountBit.debitsLimited))
    return S.amount_block_needs_debit_limit;
  // An account that was closed by a transfer may reopen, so it can still be blocked.
  const asTested = has(event, BLOCKS) ? { flags: state.firstFlags.get(debit.id)! } : debit;
  if (has(asTested, AccountBit.closed)) return S.debit_account_already_closed;
  if (has(credit, AccountBit.closed)) return S.credit_account_already_closed;
  if (isStopped(event, debit, AccountBit.debitsBlocked, Flag.closingDebit))
    return S.debit_account_blocked;
  if (isStopped(event, credit, AccountBit.creditsBlocked, Flag.closingCredit))
    return S.credit_account_blocked;
  const overflow = overflowStatus(debit, credit, amount, has(event, Flag.pending));
  if (overflow !== null) return overflow;
  if (timestamp + BigInt(event.timeout) * SECOND_NS > TIMESTAMP_MAX) return S.overflows_timeout;
  return limitStatus(event, debit, credit);
}

/**
 * Whether the transfer must be refused because the account is frozen. A transfer that may move
 * money is refused if its side of the account is frozen, and one that closes the account if there
 * is any freeze. `blocked` is the account flag, and `closing` the transfer flag, for the side
 * (debit or credit) being checked.
 */
function isStopped(
  event: TransferFields,
  account: AccountFields,
  blocked: number,
  closing: number,
): boolean {
  if (has(event, BLOCKS)) return false;
  if (has(event, closing)) return has(account, BLOCKED);
  const mayMove = event.amount > 0n || has(event, Flag.balancingDebit | Flag.balancingCredit);
  return mayMove && has(account, blocked);
}

/**
 * Returns the status for an overflow of any balance, or of pending plus posted, or null if there is
 * none.
 */
function overflowStatus(
  debit: AccountFields,
  credit: AccountFields,
  amount: bigint,
  isPending: boolean,
): number | null {
  if (isPending && debit.debitsPending + amount > U128_MAX) return S.overflows_debits_pending;
  if (isPending && credit.creditsPending + amount > U128_MAX) return S.overflows_credits_pending;
  if (debit.debitsPosted + amount > U128_MAX) return S.overflows_debits_posted;
  if (credit.creditsPosted + amount > U128_MAX) return S.overflows_credits_posted;
  if (debit.debitsPending + debit.debitsPosted + amount > U128_MAX) return S.overflows_debits;
  if (credit.creditsPending + credit.creditsPosted + amount > U128_MAX) return S.overflows_credits;
  return null;
}

/**
 * Returns the status if the transfer exceeds either account's balance limit, or null. An overdrawn
 * account still accepts debits of 0.
 */
function limitStatus(
  event: TransferFields,
  debit: AccountFields,
  credit: AccountFields,
): number | null {
  const { amount } = event;
  const isExempt = amount === 0n || has(event, Flag.overdrawing | Flag.blockingAmount);
  const debits = debit.debitsPending + debit.debitsPosted + amount;
  if (has(debit, AccountBit.debitsLimited) && debits > debit.creditsPosted && !isExempt) {
    return S.exceeds_credits;
  }
  const credits = credit.creditsPending + credit.creditsPosted + amount;
  if (has(credit, AccountBit.creditsLimited) && credits > credit.debitsPosted) {
    return S.exceeds_debits;
  }
  return null;
}

/**
 * Returns the amount to book. A balancing transfer is capped at what makes the account's debits and
 * credits equal.
 */
function balancedAmount(
  event: TransferFields,
  debit: AccountFields,
  credit: AccountFields,
): bigint {
  let { amount } = event;
  const toDebit = debit.creditsPosted - debit.debitsPosted - debit.debitsPending;
  const toCredit = credit.debitsPosted - credit.creditsPosted - credit.creditsPending;
  if (has(event, Flag.balancingDebit) && toDebit < amount) amount = toDebit;
  if (has(event, Flag.balancingCredit) && toCredit < amount) amount = toCredit;
  return amount < 0n ? 0n : amount;
}
