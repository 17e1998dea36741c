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
import type { Loan } from './loan.ts';
import { nameOf } from './loan.ts';

// A loan that is written off leaves the balance sheet, and the borrower still owes the money. That
// claim stands on a memo account, from which recoveries take it. If the write-off is undone, a hold
// closes that account until the next one.

/** Gives what is left of the claim, or null if the loan is not written off. */
export function claimIn(loan: Loan, accounts: readonly Account[]): bigint | null {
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

/** A write-off after one that was undone begins with these. */
export async function reopeningOfClaim(loan: Loan): Promise<NewTransfer[]> {
  const [account] = await loan.institution.client.lookupAccounts([loan.account('writtenOff')]);
  if (account === undefined || (account.flags & AccountFlag.closed) === 0) return [];
  const rows = await rowsOfClaim(loan);
  return rows
    .filter((row) => row.pendingState === 'pending')
    .map((hold) => voidOf(hold, { id: loan.institution.clock.newId() }));
}

/** Gives the reason why a write-off can't be undone, if there is one. */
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
    `loan: ${nameOf(loan)} is written off, so ${what} is not possible; only a repayment is, which counts as a recovery, and the reversal of a recovery; 'evenkeel loan undo' takes back a write-off that was a mistake`,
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

/** Takes back what a recovery has paid, to the current account. `id` is that of the reversal. */
export function transfersOfBounce(loan: Loan, id: bigint, recovered: bigint): NewTransfer[] {
  if (recovered === 0n) return [];
  const [income, current] = [loan.institution.own('recoveries'), loan.account('current')];
  const returned = loan.transfer(TransferCode.returned, income, current, recovered);
  return [returned, claimTransfer(loan, recovered)].map((one) => ({ ...one, userData128: id }));
}

/** Gives what the repayment of this time has taken from the claim, or null if there was none yet. */
export async function recoveredAt(loan: Loan, timestamp: bigint): Promise<bigint | null> {
  const rows = await changesOfClaim(loan, 2n ** 64n);
  if (!rows.some((row) => row.timestamp < timestamp)) return null;
  // The next change is its own, unless it has found a claim of 0, which can only rise.
  const next = rows.find((row) => row.timestamp > timestamp);
  return next?.creditAccountId === loan.account('writtenOff') ? next.amount : 0n;
}

/** A reversal raises the claim too, and is told from a write-off by its user data. */
export async function amountWrittenOff(loan: Loan, at = 2n ** 64n): Promise<bigint> {
  const claim = loan.account('writtenOff');
  return (await changesOfClaim(loan, at))
    .filter(({ debitAccountId, userData128 }) => debitAccountId === claim && userData128 === 0n)
    .reduce((sum, { amount }) => sum + amount, 0n);
}

/** Gives the rows between the last write-off that was undone before this time, and the next such. */
async function changesOfClaim(loan: Loan, at: bigint): Promise<AccountTransfer[]> {
  const rows = await rowsOfClaim(loan);
  const isUndoing = ({ flags }: AccountTransfer) => (flags & TransferFlag.closingDebit) !== 0;
  const since = rows.slice(rows.findLastIndex((row) => isUndoing(row) && row.timestamp < at) + 1);
  const end = since.findIndex(isUndoing);
  return (end < 0 ? since : since.slice(0, end)).filter(({ amount }) => amount > 0n);
}

/** These rows are never archived, unlike those of the current account. */
function rowsOfClaim(loan: Loan): Promise<AccountTransfer[]> {
  const query = { code: TransferCode.memo };
  return Array.fromAsync(loan.institution.client.statement(loan.account('writtenOff'), query));
}

/** Gives the memo accounts that these transfers need, unless they are among those that were read. */
export function missingMemoAccounts(
  loan: Loan,
  transfers: readonly NewTransfer[],
  known: readonly Account[],
): NewAccount[] {
  const ledger = loan.institution.ledger.number;
  return Object.entries(LaterBorrowerCode).flatMap(([name, code]) => {
    const id = loan.account(name as keyof typeof LaterBorrowerCode);
    const isSuspense = name === 'suspense';
    const isNeeded = transfers.some(
      (one) => (isSuspense ? one.creditAccountId : one.debitAccountId) === id,
    );
    if (!isNeeded || known.some((account) => account.id === id)) return [];
    if (isSuspense) return { id, ledger, code, flags: AccountFlag.debitsMustNotExceedCredits };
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
