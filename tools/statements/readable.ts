import {
  type Account,
  type Balances,
  ClientError,
  type EvenkeelClient,
  type Identity,
  limitAccountId,
  ownBalanceOf,
} from '../../client/index.ts';

/**
 * Cache of each client's `whoami`, so that a command asks only once, however many accounts and
 * ledgers it reads.
 */
const IDENTITIES = new WeakMap<EvenkeelClient, Promise<Identity>>();
/**
 * Timeout for optional reads, such as account names, after which a command continues without them.
 */
const NAMES_WAIT_MS = 2_000;
/**
 * Clients for which an optional read, such as of account names, has failed. They don't try again.
 */
const WITHOUT_NAMES = new WeakSet<EvenkeelClient>();

/**
 * Returns whether the caller may read all, some or none of a ledger's accounts. An undefined
 * `ledger` means any ledger. It checks the caller's roles instead of trying a read, because the
 * server logs each refusal: a caller that may only write would cause one per transfer.
 */
export function readableIn(
  client: EvenkeelClient,
  ledger: number | undefined,
): Promise<'all' | 'some' | 'none'> {
  return grantedIn(client, 'reader', ledger);
}

/**
 * Returns for how many of a ledger's accounts the caller has the role. Ledger 0 asks about all
 * ledgers at once, and undefined about any.
 */
export async function grantedIn(
  client: EvenkeelClient,
  role: 'reader' | 'writer',
  ledger: number | undefined,
): Promise<'all' | 'some' | 'none'> {
  if (!IDENTITIES.has(client)) IDENTITIES.set(client, client.whoami());
  try {
    const { inForce, grants } = await IDENTITIES.get(client)!;
    const own = grants.filter(
      (one) => one.role === role && [0, ledger ?? one.ledger].includes(one.ledger),
    );
    if (!inForce || own.some(({ codes }) => codes.length === 0)) return 'all';
    return own.length === 0 ? 'none' : 'some';
  } catch (error) {
    // Servers of release 0.1.0 have no access control.
    if (error instanceof ClientError && error.code === 'unimplemented') return 'all';
    throw error;
  }
}

/**
 * Runs an optional read, such as of account names. Returns null if the caller may not read the
 * ledger, or if the read fails or times out, which prints one warning about `what`.
 */
export async function ifReadable<T>(
  client: EvenkeelClient,
  ledger: number | undefined,
  what: string,
  read: (timeoutMs: number) => Promise<T>,
): Promise<T | null> {
  if (WITHOUT_NAMES.has(client) || (await readableIn(client, ledger)) === 'none') return null;
  try {
    return await read(NAMES_WAIT_MS);
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (!WITHOUT_NAMES.has(client))
      console.error(`warning: not all units answer, so it is not known ${what}`);
    WITHOUT_NAMES.add(client);
    return null;
  }
}

/**
 * Reads the accounts that lend these accounts an overdraft limit, by the id of the account that has
 * the limit. With `at`, their balances are those of that timestamp. A limit is booked as a credit, so whatever
 * shows a balance to a person must take it out. Empty if the caller may not read them.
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
