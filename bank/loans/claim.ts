import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  formatId,
  type NewAccount,
  type NewTransfer,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { debitBalance, LaterBorrowerCode, TransferCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import type { Facility } from './facility.ts';
import type { Loan } from './loan.ts';
import { nameOf } from './loan.ts';

// A written-off loan leaves the balance sheet, but the borrower still owes the money. That claim is
// the balance of a memo account, which recoveries reduce. If the write-off is undone, a pending
// transfer closes that account until the next write-off.

/**
 * Returns the unrecovered amount of a written-off loan, or null if it is not written off.
 * `accounts` must include its memo account `writtenOff`, if that exists.
 */
export function claimIn(loan: Facility, accounts: readonly Account[]): bigint | null {
  const claimId = loan.account('writtenOff');
  const account = accounts.find(({ id }) => id === claimId);
  return account !== undefined && isClaim(account) ? debitBalance(account) : null;
}

export function isClaim({ debitsPosted, flags }: Account): boolean {
  return debitsPosted > 0n && (flags & AccountFlag.closed) === 0;
}

export function closingOfClaim(loan: Loan): NewTransfer {
  return { ...claimTransfer(loan, 0n), flags: TransferFlag.pending | TransferFlag.closingDebit };
}

/**
 * Returns the transfers that reopen the memo account for written-off debt, if undoing an earlier
 * write-off closed it.
 */
export async function reopeningOfClaim(loan: Loan): Promise<NewTransfer[]> {
  const [account] = await loan.institution.client.lookupAccounts([loan.account('writtenOff')]);
  if (account === undefined || (account.flags & AccountFlag.closed) === 0) return [];
  const rows = await rowsOfClaim(loan);
  return rows
    .filter((row) => row.pendingState === 'pending')
    .map((hold) => voidOf(hold, { id: loan.institution.clock.newId() }));
}

/**
 * Returns why the loan's write-off can't be undone (there is none, or money was recovered), or null
 * if it can.
 */
export async function refusalToUndo(loan: Loan, claim: bigint | null): Promise<BankError | null> {
  if (claim === null)
    return new BankError(
      'order_unknown',
      `loan: ${nameOf(loan)} is not written off; name the order that is to be undone`,
    );
  const recovered = (await amountWrittenOff(loan)) - claim;
  if (recovered === 0n) return null;
  return new BankError(
    'written_off',
    `loan: ${loan.institution.amountText(recovered)} were recovered since the write-off; reverse those repayments first, and book them again afterwards`,
  );
}

export function writtenOff(loan: Loan, what: string): BankError {
  return new BankError(
    'written_off',
    `loan: ${nameOf(loan)} is written off, so ${what} is not possible; you can only book a repayment, which counts as a recovery, or reverse a recovery. If the write-off was a mistake, use 'evenkeel loan undo'`,
  );
}

export function nothingOwed(loan: Loan): BankError {
  return new BankError(
    'nothing_owed',
    `loan: borrower ${formatId(loan.party)} owes nothing on loan ${loan.number}, so there is nothing to write off`,
  );
}

/**
 * Returns the memo transfer that changes a written-off loan's unrecovered debt (its claim) by
 * `amount`.
 */
export function claimTransfer(loan: Facility, amount: bigint): NewTransfer {
  const contra = loan.institution.own('arrearsContra');
  return loan.transfer(TransferCode.memo, loan.account('writtenOff'), contra, amount);
}

/**
 * Returns the transfers of a recovery on a written-off loan: the offered amount, at most `claim`,
 * from the current account to income.
 */
export function transfersOfRecovery(
  loan: Facility,
  claim: bigint,
  { id, amount: offered }: { readonly id: bigint; readonly amount: bigint },
): NewTransfer[] {
  const amount = offered < claim ? offered : claim;
  const income = loan.institution.own('recoveries');
  const recovery = loan.transfer(TransferCode.recovery, loan.account('current'), income, amount);
  return amount === 0n ? [] : [{ ...recovery, userData128: id }, claimTransfer(loan, -amount)];
}

/**
 * Returns the transfers that reverse a recovery on a written-off loan, back to the current account.
 * `id` is the reversal's id.
 */
export function recoveryReversal(loan: Loan, id: bigint, recovered: bigint): NewTransfer[] {
  if (recovered === 0n) return [];
  const [income, current] = [loan.institution.own('recoveries'), loan.account('current')];
  const returned = loan.transfer(TransferCode.returned, income, current, recovered);
  return [returned, claimTransfer(loan, recovered)].map((one) => ({ ...one, userData128: id }));
}

/**
 * Returns how much written-off debt the repayment booked at `timestamp` recovered, or null if the
 * loan was not written off then.
 */
export async function recoveredAt(loan: Loan, timestamp: bigint): Promise<bigint | null> {
  const rows = await changesOfClaim(loan, 2n ** 64n);
  if (!rows.some((row) => row.timestamp < timestamp)) return null;
  // The next change of the written-off debt is this repayment's, unless that debt was 0, in which
  // case it can only rise.
  const next = rows.find((row) => row.timestamp > timestamp);
  return next?.creditAccountId === loan.account('writtenOff') ? next.amount : 0n;
}

/**
 * Returns the amount that was written off of a loan, before recoveries, as of the write-off in
 * force at the timestamp `at` (by default now). Reversed recoveries also debit the memo account,
 * but have user data, by which they are left out.
 */
export async function amountWrittenOff(loan: Loan, at = 2n ** 64n): Promise<bigint> {
  const claim = loan.account('writtenOff');
  return (await changesOfClaim(loan, at))
    .filter(({ debitAccountId, userData128 }) => debitAccountId === claim && userData128 === 0n)
    .reduce((sum, { amount }) => sum + amount, 0n);
}

/**
 * Returns the transfers that changed the loan's written-off debt (claim) for the write-off in force
 * at the timestamp `at`. Write-offs can be undone, so these are the transfers between the undoing
 * before `at` and the next one.
 */
async function changesOfClaim(loan: Loan, at: bigint): Promise<AccountTransfer[]> {
  const rows = await rowsOfClaim(loan);
  const isUndoing = ({ flags }: AccountTransfer) => (flags & TransferFlag.closingDebit) !== 0;
  const since = rows.slice(rows.findLastIndex((row) => isUndoing(row) && row.timestamp < at) + 1);
  const end = since.findIndex(isUndoing);
  return (end < 0 ? since : since.slice(0, end)).filter(({ amount }) => amount > 0n);
}

/**
 * Reads the transfers of the loan's memo account for written-off debt. Unlike the current
 * account's, they are never archived.
 */
function rowsOfClaim(loan: Loan): Promise<AccountTransfer[]> {
  const query = { code: TransferCode.memo };
  return Array.fromAsync(loan.institution.client.statement(loan.account('writtenOff'), query));
}

/**
 * Returns the loan's memo accounts that must be created for `transfers`, because they are not among
 * the accounts that were read.
 */
export function missingMemoAccounts(
  loan: Facility,
  transfers: readonly NewTransfer[],
  existing: readonly Account[],
): NewAccount[] {
  const ledger = loan.institution.ledger.number;
  return Object.entries(LaterBorrowerCode).flatMap(([name, code]) => {
    const id = loan.account(name as keyof typeof LaterBorrowerCode);
    const isSuspense = name === 'suspense';
    const isNeeded = transfers.some(
      (one) => (isSuspense ? one.creditAccountId : one.debitAccountId) === id,
    );
    if (!isNeeded || existing.some((account) => account.id === id)) return [];
    if (isSuspense) return { id, ledger, code, flags: AccountFlag.debitsMustNotExceedCredits };
    // End-of-day processing finds loans in arrears by these accounts, so they store the contract
    // too.
    return { id, ledger, code, flags: AccountFlag.creditsMustNotExceedDebits, ...loan.userData };
  });
}

export async function createMemoAccounts(
  loan: Facility,
  transfers: readonly NewTransfer[],
  existing: readonly Account[],
): Promise<void> {
  for (const account of missingMemoAccounts(loan, transfers, existing))
    await createSpare(loan.institution.client, `the borrower's account ${account.code}`, [account]);
}
