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

/**
 * Returns posted debits minus posted credits. On a loan's account, that is what the borrower owes.
 */
export function debitBalance({ debitsPosted, creditsPosted }: Balances): bigint {
  return debitsPosted - creditsPosted;
}
