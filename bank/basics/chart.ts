import type { BorrowerCode } from '../../client/bank-layout.ts';
import { AccountFlag, type Balances } from '../../client/index.ts';

export * from '../../client/bank-layout.ts';

export const BORROWER_FLAGS: Readonly<Record<keyof typeof BorrowerCode, number>> = {
  current: AccountFlag.debitsMustNotExceedCredits,
  principal: AccountFlag.creditsMustNotExceedDebits,
  interestDue: AccountFlag.creditsMustNotExceedDebits,
  feesDue: AccountFlag.creditsMustNotExceedDebits,
  undrawn: AccountFlag.debitsMustNotExceedCredits,
};

/** Posted debits count as positive, so this is what a borrower owes on an account. */
export function debitBalance({ debitsPosted, creditsPosted }: Balances): bigint {
  return debitsPosted - creditsPosted;
}
