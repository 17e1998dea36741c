import { PAST_LIMIT } from '../block.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { TransferFlag, TransferWord } from '../layout.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { creditLimitStatus, debitLimitStatus, OK, overflowStatus } from './amount-rules.ts';
import { admissionStatus } from './block-rules.ts';
import { mustWait } from './undecided.ts';

/**
 * Tests the rules of one side of a crossing, after those on its ledger. One of `debit` and `credit`
 * is a clearing account, or NO_ACCOUNT where none was needed yet. The record has the transfer's
 * timestamp; `state.deadline` becomes its own.
 */
export function statusOfSide(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  timestampLo: number,
  timestampHi: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  const { earmarks, zeroAccount, deadline } = state;
  const flags = words[at + TransferWord.codeAndFlags]! >>> 16;
  const amount = at + TransferWord.amount;
  if (mustWait(state, flags, debit, credit, words, amount)) return InternalStatus.undecided;
  const debitPage = debit === NO_ACCOUNT ? zeroAccount : earmarks.pageOf(debit, 'debit');
  const debitAt = debit === NO_ACCOUNT ? 0 : earmarks.offsetOf(debit);
  const creditPage = credit === NO_ACCOUNT ? zeroAccount : earmarks.pageOf(credit, 'credit');
  const creditAt = credit === NO_ACCOUNT ? 0 : earmarks.offsetOf(credit);
  const admission = admissionStatus(debitPage, debitAt, creditPage, creditAt, flags, words, amount);
  if (admission !== OK) return admission;
  const overflow = overflowStatus(
    debitPage,
    debitAt,
    creditPage,
    creditAt,
    words,
    amount,
    (flags & TransferFlag.pending) !== 0,
  );
  if (overflow !== OK) return overflow;
  const timeout = words[at + TransferWord.timeout]!;
  if (timeout !== 0 && !deadline.set(timestampLo, timestampHi, timeout)) {
    return TransferStatus.overflows_timeout;
  }
  const debitLimit = debitLimitStatus(debitPage, debitAt, words, amount);
  if (debitLimit !== OK && (flags & PAST_LIMIT) === 0) return debitLimit;
  return creditLimitStatus(creditPage, creditAt, words, amount);
}
