import type { EvenkeelClient } from '../../../client/index.ts';
import { FailedError } from '../../terminal/exit.ts';
import type { BookRow } from '../book/book.ts';
import { planAccounts } from './plan.ts';
import type { BookRowTransfer } from './replay-book.ts';

const ACCOUNTS_AT_ONCE = 1_000;

/**
 * Creates the accounts that `rows` need, and returns their number. Accounts that already exist with
 * the same fields are accepted.
 */
export async function openAccounts(
  client: EvenkeelClient,
  rows: Iterable<BookRow>,
): Promise<number> {
  const accounts = planAccounts(rows);
  for (let from = 0; from < accounts.length; from += ACCOUNTS_AT_ONCE) {
    const chunk = accounts.slice(from, from + ACCOUNTS_AT_ONCE);
    const results = await client.createAccounts(chunk);
    results.forEach((result, i) => {
      if (!result.ok)
        throw new FailedError(`account ${chunk[i]!.id} was refused: ${result.status}`);
    });
  }
  return accounts.length;
}

/**
 * Returns a function that books a row through one of `clients`. All rows of a customer use the same
 * client.
 */
export function bookThrough(clients: readonly EvenkeelClient[]): BookRowTransfer {
  return async (transfer, row) => {
    const client = clients[row.accountId % clients.length]!;
    const result = await client.transfer(transfer, { balances: true });
    const customer = row.side === 'credit' ? result.creditAccount : result.debitAccount;
    return { status: result.status, customer };
  };
}
