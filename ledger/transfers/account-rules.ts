import { PAST_LIMIT } from '../block.ts';
import { flagsOf, hasAny, timeoutOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { TransferWord } from '../layout.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { creditLimitStatus, debitLimitStatus, OK, overflowStatus } from './amount-rules.ts';
import { admissionStatus } from './block-rules.ts';
import { mustWait } from './undecided.ts';

/**
 * Checks a new transfer against its accounts, and returns a status or OK. In order: whether it must
 * wait for in-flight transfers, closed and frozen accounts, overflow, and balance limits. The
 * caller has checked the ledger. For an account in another unit, pass the clearing account, or
 * NO_ACCOUNT if there is none yet. Sets `state.deadline` if the transfer has a timeout, which
 * counts from the given timestamp.
 */
export function statusOfAccounts(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  timestampLo: number,
  timestampHi: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  invariant(debit !== NO_ACCOUNT || credit !== NO_ACCOUNT, 'a transfer has no side in this unit');
  const { earmarks, zeroAccount, deadline } = state;
  const flags = flagsOf(words, at);
  const amount = at + TransferWord.amount;
  if (mustWait(state, flags, debit, credit, words, amount)) return InternalStatus.undecided;

  const debitPage = debit === NO_ACCOUNT ? zeroAccount : earmarks.pageOf(debit, 'debit');
  const debitAt = debit === NO_ACCOUNT ? 0 : earmarks.offsetOf(debit);
  const creditPage = credit === NO_ACCOUNT ? zeroAccount : earmarks.pageOf(credit, 'credit');
  const creditAt = credit === NO_ACCOUNT ? 0 : earmarks.offsetOf(credit);
  const admission = admissionStatus(debitPage, debitAt, creditPage, creditAt, words, at);
  if (admission !== OK) return admission;
  const overflow = overflowStatus(debitPage, debitAt, creditPage, creditAt, words, at);
  if (overflow !== OK) return overflow;
  const timeout = timeoutOf(words, at);
  if (timeout !== 0 && !deadline.set(timestampLo, timestampHi, timeout)) {
    return TransferStatus.overflows_timeout;
  }
  const debitLimit = debitLimitStatus(debitPage, debitAt, words, amount);
  if (debitLimit !== OK && !hasAny(flags, PAST_LIMIT)) return debitLimit;
  return creditLimitStatus(creditPage, creditAt, words, amount);
}
