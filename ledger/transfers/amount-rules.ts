import type { AccountHandle } from '../handle.ts';
import { AccountFlag, TransferWord } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import { recordFailedId } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { TransferStatus } from '../status.ts';
import { copy, isZero, limitToRest, sum3Exceeds, sum3Overflows, sumOverflows } from '../u128.ts';
import { copyRecord } from '../words.ts';

/** No rule failed. No public status is 0. */
export const OK = 0;

const CLOSED = AccountFlag.closed << 16;
const DEBITS_LIMITED = AccountFlag.debitsMustNotExceedCredits << 16;
const CREDITS_LIMITED = AccountFlag.creditsMustNotExceedDebits << 16;

/**
 * Tells whether the amount would overflow a column, or pending and posted together. The accounts
 * lie at `debit` and `credit` of their pages. A crossing is tested as the plain transfer that it is
 * to its client: pending and posted together leave enough for its reservation and for its
 * completion too.
 */
export function overflowStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
  words: Uint32Array,
  amount: number,
  isPending: boolean,
): number {
  const { debitsPending, debitsPosted, creditsPending, creditsPosted } = HotWord;
  // All five numbers are below 2^126, as nearly all are.
  const high =
    debitPage[debit + debitsPending + 3]! |
    debitPage[debit + debitsPosted + 3]! |
    creditPage[credit + creditsPending + 3]! |
    creditPage[credit + creditsPosted + 3]! |
    words[amount + 3]!;
  if (high >>> 30 === 0) return OK;
  if (isPending) {
    if (sumOverflows(debitPage, debit + debitsPending, words, amount)) {
      return TransferStatus.overflows_debits_pending;
    }
    if (sumOverflows(creditPage, credit + creditsPending, words, amount)) {
      return TransferStatus.overflows_credits_pending;
    }
  }
  if (sumOverflows(debitPage, debit + debitsPosted, words, amount)) {
    return TransferStatus.overflows_debits_posted;
  }
  if (sumOverflows(creditPage, credit + creditsPosted, words, amount)) {
    return TransferStatus.overflows_credits_posted;
  }
  if (sum3Overflows(debitPage, debit + debitsPending, debit + debitsPosted, words, amount)) {
    return TransferStatus.overflows_debits;
  }
  if (sum3Overflows(creditPage, credit + creditsPending, credit + creditsPosted, words, amount)) {
    return TransferStatus.overflows_credits;
  }
  return OK;
}

/** An account may be past its limit (PAST_LIMIT). A transfer of 0 passes then too. */
export function debitLimitStatus(
  page: Uint32Array,
  account: number,
  words: Uint32Array,
  amount: number,
): number {
  if ((page[account + HotWord.codeAndFlags]! & DEBITS_LIMITED) === 0) return OK;
  const exceeds = sum3Exceeds(
    page,
    account + HotWord.debitsPending,
    account + HotWord.debitsPosted,
    words,
    amount,
    account + HotWord.creditsPosted,
  );
  return exceeds && !isZero(words, amount) ? TransferStatus.exceeds_credits : OK;
}

export function creditLimitStatus(
  page: Uint32Array,
  account: number,
  words: Uint32Array,
  amount: number,
): number {
  if ((page[account + HotWord.codeAndFlags]! & CREDITS_LIMITED) === 0) return OK;
  const exceeds = sum3Exceeds(
    page,
    account + HotWord.creditsPending,
    account + HotWord.creditsPosted,
    words,
    amount,
    account + HotWord.debitsPosted,
  );
  return exceeds ? TransferStatus.exceeds_debits : OK;
}

/** A closed account takes nothing but voids, expiries and blocks. */
export function closedStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
): number {
  if ((debitPage[debit + HotWord.codeAndFlags]! & CLOSED) !== 0) {
    return TransferStatus.debit_account_already_closed;
  }
  if ((creditPage[credit + HotWord.codeAndFlags]! & CLOSED) !== 0) {
    return TransferStatus.credit_account_already_closed;
  }
  return OK;
}

/**
 * Lowers the amount to what the debit account may still be debited without exceeding its credits.
 */
export function balanceDebit(amount: Uint32Array, page: Uint32Array, account: number): void {
  const { creditsPosted, debitsPosted, debitsPending } = HotWord;
  limitToRest(
    amount,
    page,
    account + creditsPosted,
    account + debitsPosted,
    account + debitsPending,
  );
}

/**
 * Lowers the amount to what the credit account may still be credited without exceeding its debits.
 */
export function balanceCredit(amount: Uint32Array, page: Uint32Array, account: number): void {
  const { debitsPosted, creditsPosted, creditsPending } = HotWord;
  limitToRest(
    amount,
    page,
    account + debitsPosted,
    account + creditsPosted,
    account + creditsPending,
  );
}

/**
 * Lowers the amount to what there is on that side: `state.amount` becomes the amount, and
 * `state.stored` the record with it. `state.asked` keeps what it was.
 */
export function limitToBalance(
  { stored, amount, asked, earmarks }: LedgerState,
  words: Uint32Array,
  at: number,
  own: AccountHandle,
  isCredit: boolean,
): void {
  copyRecord(words, at, stored, 0);
  copy(words, at + TransferWord.amount, amount, 0);
  copy(amount, 0, asked, 0);
  if (isCredit) balanceCredit(amount, earmarks.pageOf(own, 'credit'), earmarks.offsetOf(own));
  else balanceDebit(amount, earmarks.pageOf(own, 'debit'), earmarks.offsetOf(own));
  copy(amount, 0, stored, TransferWord.amount);
}

/** A transient failure burns the id, so that a retry can't succeed by surprise. */
export function markFailedIfTransient(
  state: LedgerState,
  status: number,
  record: Uint32Array,
  at: number,
): void {
  switch (status) {
    case TransferStatus.debit_account_not_found:
    case TransferStatus.credit_account_not_found:
    case TransferStatus.pending_transfer_not_found:
    case TransferStatus.debit_account_already_closed:
    case TransferStatus.credit_account_already_closed:
    case TransferStatus.debit_account_blocked:
    case TransferStatus.credit_account_blocked:
    case TransferStatus.exceeds_credits:
    case TransferStatus.exceeds_debits:
      state.ids.markFailed(record, at + TransferWord.id, state.time.lo, state.time.hi);
      recordFailedId(state, record, at + TransferWord.id);
  }
}
