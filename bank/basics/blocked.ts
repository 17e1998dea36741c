import { type Account, AccountFlag, type NewTransfer } from '../../client/index.ts';
import { type BankError, refused } from './error.ts';

/**
 * Gives the refusal that a block on one of these accounts would bring. The ledger's own refusal would
 * use up the transfer's id.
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
