import {
  ClientError,
  chain,
  type EvenkeelClient,
  isChainDone,
  type NewAccount,
} from '../../client/index.ts';
import { BankError, reasonOf, refused } from './error.ts';

/**
 * Creates accounts as one chain, unless they are there. Gives false if an id is another account's. A
 * writer that is limited to its ledger is denied in that case, as if it lacked the right.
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
    // Nobody else has a spare id, so there the right itself is lacking.
    if (!isSpare && error instanceof ClientError && error.code === 'permission_denied')
      return false;
    throw error;
  }
}

/** Creates accounts whose ids only readers of the ledger can work out, unless they are there. */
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
