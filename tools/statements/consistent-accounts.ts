import {
  type Account,
  ClientError,
  type EvenkeelClient,
  spreadAccountId,
} from '../../client/index.ts';

type Reader = Pick<EvenkeelClient, 'lookupAccounts'>;

/** A look-up takes this many ids. */
const TOGETHER_MAX = 8_190;
/** A consistent read may need a unit that is down, and the accounts should be shown even then. */
const CONSISTENT_MS_MAX = 3_000;
const NOTE =
  'warning: not all units answer, so these balances may have only one side of a transfer';

/** Looks accounts up so that their balances have whole transfers and chains, if the cluster can. */
export async function lookUpTogether(client: Reader, ids: readonly bigint[]): Promise<Account[]> {
  return (await consistently(client, ids)) ?? client.lookupAccounts(ids);
}

/** Gives a query's accounts with such balances, unless they are more than a look-up takes. */
export async function* together(
  client: Reader,
  accounts: AsyncIterable<Account>,
): AsyncGenerator<Account, void, undefined> {
  let held: Account[] | null = [];
  for await (const account of accounts) {
    if (held === null) yield account;
    else if (held.push(account) > TOGETHER_MAX) {
      yield* held;
      held = null;
    }
  }
  if (held === null) return;
  const ids = held.map(({ id }) => id);
  yield* (await consistently(client, ids)) ?? held;
}

/** Gives null where a plain read is as good, or is all that can be had. */
async function consistently(client: Reader, ids: readonly bigint[]): Promise<Account[] | null> {
  if (ids.length < 2 && !ids.some(isSpread)) return null;
  try {
    return await client.lookupAccounts(ids, { consistent: true, timeoutMs: CONSISTENT_MS_MAX });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    // A server of an older release refuses the field, and the others refuse while there is one.
    if (error.code === 'invalid_argument' || error.code === 'failed_precondition') return null;
    if (error.code !== 'unavailable') throw error;
    console.error(NOTE);
    return null;
  }
}

function isSpread(id: bigint): boolean {
  return id >> 64n === spreadAccountId(1n) >> 64n;
}
