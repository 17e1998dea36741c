import {
  type Account,
  AccountFlag,
  formatId,
  type NewAccount,
  type NewTransfer,
} from '../../client/index.ts';
import { debitBalance, LaterBorrowerCode, TransferCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import type { Loan } from './loan.ts';

// A loan that is written off leaves the balance sheet, and the borrower still owes the money. That
// claim stands on a memo account, from which recoveries take it.

/** Gives what is left of the claim, or null if the loan is not written off. */
export function claimIn(loan: Loan, accounts: readonly Account[]): bigint | null {
  const claimId = loan.account('writtenOff');
  const account = accounts.find(({ id }) => id === claimId);
  return account !== undefined && account.debitsPosted > 0n ? debitBalance(account) : null;
}

export function writtenOff(loan: Loan, what: string): BankError {
  return new BankError(
    'written_off',
    `loan: loan ${loan.number} of borrower ${formatId(loan.party)} is written off, so ${what} is not possible; only a repayment is, and counts as a recovery`,
  );
}

export function nothingOwed(loan: Loan): BankError {
  return new BankError(
    'nothing_owed',
    `loan: borrower ${formatId(loan.party)} owes nothing on loan ${loan.number}, so there is nothing to write off`,
  );
}

export function claimTransfer(loan: Loan, amount: bigint): NewTransfer {
  const contra = loan.institution.own('arrearsContra');
  return loan.transfer(TransferCode.memo, loan.account('writtenOff'), contra, amount);
}

/** Takes what is offered from the current account, up to the claim. */
export function transfersOfRecovery(
  loan: Loan,
  claim: bigint,
  { id, amount: offered }: { readonly id: bigint; readonly amount: bigint },
): NewTransfer[] {
  const amount = offered < claim ? offered : claim;
  const income = loan.institution.own('recoveries');
  const recovery = loan.transfer(TransferCode.recovery, loan.account('current'), income, amount);
  return amount === 0n ? [] : [{ ...recovery, userData128: id }, claimTransfer(loan, -amount)];
}

/** Gives the memo accounts that these transfers debit, unless they are among those that were read. */
export function missingMemoAccounts(
  loan: Loan,
  transfers: readonly NewTransfer[],
  known: readonly Account[],
): NewAccount[] {
  const ledger = loan.institution.ledger.number;
  return Object.entries(LaterBorrowerCode).flatMap(([name, code]) => {
    const id = loan.account(name as keyof typeof LaterBorrowerCode);
    const isNeeded = transfers.some(({ debitAccountId }) => debitAccountId === id);
    if (!isNeeded || known.some((account) => account.id === id)) return [];
    // The daily work finds loans in arrears by these accounts, so they have the contract too.
    return { id, ledger, code, flags: AccountFlag.creditsMustNotExceedDebits, ...loan.userData };
  });
}

export async function createMemoAccounts(
  loan: Loan,
  transfers: readonly NewTransfer[],
  known: readonly Account[],
): Promise<void> {
  for (const account of missingMemoAccounts(loan, transfers, known))
    await createSpare(loan.institution.client, `the borrower's account ${account.code}`, [account]);
}
