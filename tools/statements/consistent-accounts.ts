import {
  type Account,
  ClientError,
  type EvenkeelClient,
  spreadAccountId,
} from '../../client/index.ts';

type Reader = Pick<EvenkeelClient, 'lookupAccounts'>;

/** Maximum number of ids in one account lookup. */
const LOOKUP_IDS_MAX = 8_190;
/**
 * Timeout of the consistent read, before falling back to an ordinary one. It may need a unit that
 * is down, and the accounts should be shown even then.
 */
const CONSISTENT_MS_MAX = 3_000;
const WARNING =
  'warning: not all units answer, so these balances may have only one side of a transfer';

/**
 * Looks up accounts with a consistent read, so that no balance shows half of a cross-unit transfer
 * or chain. Falls back to an ordinary read if the cluster can't do that.
 */
export async function lookUpConsistent(client: Reader, ids: readonly bigint[]): Promise<Account[]> {
  return (await tryConsistentRead(client, ids)) ?? client.lookupAccounts(ids);
}

/**
 * Yields a query's accounts with their balances re-read consistently across units. If there are
 * more than one lookup takes, they are yielded as they are.
 */
export async function* rereadConsistent(
  client: Reader,
  accounts: AsyncIterable<Account>,
): AsyncGenerator<Account, void, undefined> {
  let held: Account[] | null = [];
  for await (const account of accounts) {
    if (held === null) yield account;
    else if (held.push(account) > LOOKUP_IDS_MAX) {
      yield* held;
      held = null;
    }
  }
  if (held === null) return;
  const ids = held.map(({ id }) => id);
  yield* (await tryConsistentRead(client, ids)) ?? held;
}

/**
 * Looks up accounts with a consistent read. Returns null if an ordinary read is just as good (one
 * account in one unit), or is all that is available.
 */
async function tryConsistentRead(
  client: Reader,
  ids: readonly bigint[],
): Promise<Account[] | null> {
  if (ids.length < 2 && !ids.some(isSpread)) return null;
  try {
    return await client.lookupAccounts(ids, { consistent: true, timeoutMs: CONSISTENT_MS_MAX });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    // A server of an older release refuses the option, and so do the others while the cluster has
    // one.
    if (error.code === 'invalid_argument' || error.code === 'failed_precondition') return null;
    if (error.code !== 'unavailable') throw error;
    console.error(WARNING);
    return null;
  }
}

function isSpread(id: bigint): boolean {
  return id >> 64n === spreadAccountId(1n) >> 64n;
}
