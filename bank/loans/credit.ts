import type { Account, NewTransfer } from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { claimIn } from './claim.ts';
import { type Loan, unreservedOf } from './loan.ts';

/**
 * A credit line's available credit, which is `undrawn - overLimit`. These are the balances of two
 * accounts, because the ledger keeps `undrawn` from going negative. Both are positive only after a
 * repayment booked by an earlier release, which does not know the `overLimit` account.
 */
export interface LineCredit {
  readonly undrawn: bigint;
  readonly overLimit: bigint;
  /** Whether the account for drawings beyond the limit exists. It is created when first needed. */
  readonly hasOverLimit: boolean;
  /** Unrecovered amount of a written-off loan, or null if the loan is not written off. */
  readonly claim: bigint | null;
}

export async function readCredit(loan: Loan): Promise<LineCredit> {
  const ids = (['undrawn', 'overLimit', 'writtenOff'] as const).map((name) => loan.account(name));
  return creditOf(loan, await loan.institution.client.lookupAccounts(ids));
}

export function creditOf(loan: Loan, accounts: readonly Account[]): LineCredit {
  const [undrawn, over] = [loan.account('undrawn'), loan.account('overLimit')].map((wanted) =>
    accounts.find(({ id }) => id === wanted),
  );
  return {
    undrawn: undrawn === undefined ? 0n : -unreservedOf(undrawn),
    overLimit: over === undefined ? 0n : debitBalance(over),
    hasOverLimit: over !== undefined,
    claim: claimIn(loan, accounts),
  };
}

/**
 * Returns a credit line's undrawn credit and its amount over the limit, after the available credit
 * has changed by `change`. At most one of them is positive.
 */
export function creditAfter(
  credit: LineCredit,
  change: bigint,
): Pick<LineCredit, 'undrawn' | 'overLimit'> {
  const left = credit.undrawn - credit.overLimit + change;
  return left < 0n ? { undrawn: 0n, overLimit: -left } : { undrawn: left, overLimit: 0n };
}

/**
 * Returns the transfers that change a credit line's available credit by `change`, which may be
 * negative.
 */
export function creditTransfers(loan: Loan, credit: LineCredit, change: bigint): NewTransfer[] {
  const { undrawn, overLimit } = creditAfter(credit, change);
  const granted = loan.institution.own('granted');
  const { limit } = TransferCode;
  return [
    loan.transfer(limit, granted, loan.account('undrawn'), undrawn - credit.undrawn),
    loan.transfer(limit, loan.account('overLimit'), granted, overLimit - credit.overLimit),
  ].filter(({ amount }) => amount > 0n);
}
