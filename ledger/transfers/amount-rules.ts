import { hasFlag, isPending } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountFlag, TransferFlag, TransferWord } from '../layout.ts';
import { accountHas, HotWord } from '../state/account-store.ts';
import { recordFailedId } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { isRefusal, TRANSIENT_TRANSFER_STATUSES, TransferStatus } from '../status.ts';
import {
  copy,
  isBelow2To126,
  isZero,
  limitToRest,
  sum3Exceeds,
  sum3Overflows,
  sumOverflows,
} from '../u128.ts';
import { copyRecord } from '../words.ts';

const S = TransferStatus;

/** The status of a check in which no rule failed. No status that clients see is 0. */
export const OK = 0;

const { debitsPending, debitsPosted, creditsPending, creditsPosted } = HotWord;
const { debitsMustNotExceedCredits, creditsMustNotExceedDebits } = AccountFlag;

/**
 * Returns the refusal if the transfer at `at` would overflow a balance, or the sum of an account's
 * pending and posted balances. Otherwise OK. Checking the sum ensures that whatever is pending can
 * still be posted. `debit` and `credit` are the accounts' offsets in their pages.
 */
export function overflowStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
  words: Uint32Array,
  at: number,
): number {
  const amount = at + TransferWord.amount;
  // Nearly all amounts and balances are too small to overflow.
  const high =
    debitPage[debit + debitsPending + 3]! |
    debitPage[debit + debitsPosted + 3]! |
    creditPage[credit + creditsPending + 3]! |
    creditPage[credit + creditsPosted + 3]! |
    words[amount + 3]!;
  if (isBelow2To126(high)) return OK;
  if (isPending(words, at)) {
    if (sumOverflows(debitPage, debit + debitsPending, words, amount)) {
      return S.overflows_debits_pending;
    }
    if (sumOverflows(creditPage, credit + creditsPending, words, amount)) {
      return S.overflows_credits_pending;
    }
  }
  if (sumOverflows(debitPage, debit + debitsPosted, words, amount)) {
    return S.overflows_debits_posted;
  }
  if (sumOverflows(creditPage, credit + creditsPosted, words, amount)) {
    return S.overflows_credits_posted;
  }
  if (sum3Overflows(debitPage, debit + debitsPending, debit + debitsPosted, words, amount)) {
    return S.overflows_debits;
  }
  if (sum3Overflows(creditPage, credit + creditsPending, credit + creditsPosted, words, amount)) {
    return S.overflows_credits;
  }
  return OK;
}

/**
 * Returns `exceeds_credits` if debiting the amount breaks the account's limit, or else OK. An
 * amount of 0 always passes, even if an overdraft or a frozen amount has taken the account past its
 * limit.
 */
export function debitLimitStatus(
  page: Uint32Array,
  row: number,
  words: Uint32Array,
  amount: number,
): number {
  if (!accountHas(page, row, debitsMustNotExceedCredits)) return OK;
  const limit = row + creditsPosted;
  const exceeds = sum3Exceeds(page, row + debitsPending, row + debitsPosted, words, amount, limit);
  return exceeds && !isZero(words, amount) ? S.exceeds_credits : OK;
}

/** Returns `exceeds_debits` if crediting the amount breaks the account's limit, or else OK. */
export function creditLimitStatus(
  page: Uint32Array,
  row: number,
  words: Uint32Array,
  amount: number,
): number {
  if (!accountHas(page, row, creditsMustNotExceedDebits)) return OK;
  const pending = row + creditsPending;
  const exceeds = sum3Exceeds(
    page,
    pending,
    row + creditsPosted,
    words,
    amount,
    row + debitsPosted,
  );
  return exceeds ? S.exceeds_debits : OK;
}

/**
 * Returns the refusal if either account is closed, or else OK. Voids, expiries and account freezes
 * skip this check.
 */
export function closedStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
): number {
  if (accountHas(debitPage, debit, AccountFlag.closed)) return S.debit_account_already_closed;
  if (accountHas(creditPage, credit, AccountFlag.closed)) return S.credit_account_already_closed;
  return OK;
}

/**
 * Caps `amount` at what can be debited without overdrawing the account: its posted credits minus
 * its pending and posted debits.
 */
export function balanceDebit(amount: Uint32Array, page: Uint32Array, row: number): void {
  limitToRest(amount, page, row + creditsPosted, row + debitsPosted, row + debitsPending);
}

/**
 * Caps `amount` at what can be credited before the account's credits exceed its debits: its posted
 * debits minus its pending and posted credits.
 */
export function balanceCredit(amount: Uint32Array, page: Uint32Array, row: number): void {
  limitToRest(amount, page, row + debitsPosted, row + creditsPosted, row + creditsPending);
}

/**
 * Caps the amount of the transfer at `at` at the available balance of each account that its
 * balancing flags name. Pass NO_ACCOUNT for an account in another unit. Leaves the capped amount in
 * `state.amount`, the record with that amount in `state.draft`, and the requested amount in
 * `state.wanted`.
 */
export function limitToBalance(
  { draft, amount, wanted, earmarks }: LedgerState,
  words: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
): void {
  copyRecord(words, at, draft, 0);
  copy(words, at + TransferWord.amount, amount, 0);
  copy(amount, 0, wanted, 0);
  if (debit !== NO_ACCOUNT && hasFlag(words, at, TransferFlag.balancingDebit)) {
    balanceDebit(amount, earmarks.pageOf(debit, 'debit'), earmarks.offsetOf(debit));
  }
  if (credit !== NO_ACCOUNT && hasFlag(words, at, TransferFlag.balancingCredit)) {
    balanceCredit(amount, earmarks.pageOf(credit, 'credit'), earmarks.offsetOf(credit));
  }
  copy(amount, 0, draft, TransferWord.amount);
}

/**
 * Records the transfer's id as failed if `status` is a transient refusal, such as insufficient
 * funds, so that a retry can't succeed unexpectedly.
 */
export function markFailedIfTransient(
  state: LedgerState,
  status: number,
  record: Uint32Array,
  at: number,
): void {
  if (!isRefusal(status) || !TRANSIENT_TRANSFER_STATUSES.includes(status)) return;
  state.ids.markFailed(record, at + TransferWord.id, state.time.lo, state.time.hi);
  recordFailedId(state, record, at + TransferWord.id);
}
