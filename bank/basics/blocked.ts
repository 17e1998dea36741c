import { type Account, AccountFlag, type NewTransfer } from '../../client/index.ts';
import { type BankError, refused } from './error.ts';

/**
 * Returns an `account_blocked` error if one of `transfers` debits or credits one of `accounts` that
 * is frozen for that side, or else null. Call it before sending, because the id of a transfer that
 * the ledger has refused can never be used again.
 */
export function blockOn(
  what: string,
  transfers: readonly NewTransfer[],
  accounts: readonly Account[],
): BankError | null {
  const has = (accountId: bigint, flag: number) =>
    accounts.some(({ id, flags }) => id === accountId && (flags & flag) !== 0);
  for (const { debitAccountId, creditAccountId } of transfers) {
    if (has(debitAccountId, AccountFlag.debitsBlocked))
      return refused(what, [{ status: 'debit_account_blocked' }]);
    if (has(creditAccountId, AccountFlag.creditsBlocked))
      return refused(what, [{ status: 'credit_account_blocked' }]);
  }
  return null;
}
