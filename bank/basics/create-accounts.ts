import {
  ClientError,
  chain,
  type EvenkeelClient,
  isChainDone,
  type NewAccount,
} from '../../client/index.ts';
import { BankError, reasonOf, refused } from './error.ts';

/**
 * Creates accounts atomically and idempotently. Returns false if a different account already has
 * one of the ids. All ledgers share one id space, so `permission_denied` also counts as taken: the
 * id may belong to a ledger that the caller can't access. With `isSpare` the ids are secret
 * fallback ids, which no other ledger can have taken, so that error is thrown.
 */
export async function createUnlessTaken(
  client: EvenkeelClient,
  what: string,
  accounts: readonly NewAccount[],
  { isSpare }: { readonly isSpare: boolean },
): Promise<boolean> {
  try {
    const results = await client.createAccounts(chain(accounts));
    if (isChainDone(results)) return true;
    if (reasonOf(results).startsWith('exists')) return false;
    throw refused(what, results);
  } catch (error) {
    // No other ledger can have taken a fallback id, so there the permission is really missing.
    if (!isSpare && error instanceof ClientError && error.code === 'permission_denied')
      return false;
    throw error;
  }
}

/**
 * Idempotently creates accounts under secret fallback (spare) ids, for when another ledger has
 * taken their usual, predictable ids. Throws `ids_taken` if a different account has one of these
 * too.
 */
export async function createSpare(
  client: EvenkeelClient,
  what: string,
  accounts: readonly NewAccount[],
): Promise<void> {
  if (await createUnlessTaken(client, what, accounts, { isSpare: true })) return;
  throw new BankError(
    'ids_taken',
    `the id of ${what} is taken; find the writer of this ledger that has used it`,
  );
}
