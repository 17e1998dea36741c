// An overdraft limit is booked as a credit, so whatever shows a balance to a person must also read the
// account that lends the limit, and take it out with `ownBalanceOf`.
import {
  type Account,
  type Balances,
  ClientError,
  type EvenkeelClient,
  limitAccountId,
  ownBalanceOf,
} from '../../client/index.ts';

/**
 * Reads the accounts that lend these accounts an overdraft limit, by the id of the account that has
 * the limit. With `at`, their balances are those of that timestamp.
 */
export async function lendersOf(
  client: EvenkeelClient,
  accounts: readonly Pick<Account, 'id' | 'ledger'>[],
  at = 0n,
): Promise<Map<bigint, Account>> {
  const owners = new Map(accounts.map((one) => [limitAccountId(one.id), one]));
  const found =
    owners.size === 0 ? [] : await client.lookupAccounts([...owners.keys()]).catch(noneIfDenied);
  const lenders = new Map<bigint, Account>();
  for (const lender of found) {
    const { id, ledger } = owners.get(lender.id)!;
    // A writer in another ledger could have taken the id.
    if (lender.ledger !== ledger || (at !== 0n && at < lender.timestamp)) continue;
    lenders.set(
      id,
      at === 0n ? lender : { ...lender, ...(await client.accountBalance(lender.id, at)) },
    );
  }
  return lenders;
}

/** Returns the JSON fields with the customer's own balance, if the account has ever had a limit. */
export function limitFields(account: Balances, lender: Balances | undefined): object {
  const { balance, limit } = ownBalanceOf(account, lender);
  return lender === undefined ? {} : { ownBalance: balance, overdraftLimit: limit };
}

function noneIfDenied(error: unknown): Account[] {
  if (error instanceof ClientError && error.code === 'permission_denied') return [];
  throw error;
}
