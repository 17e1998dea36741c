import { ClientError, type EvenkeelClient, type Identity } from '../../client/index.ts';

/** A command asks once who it is, however many accounts and ledgers it reads. */
const IDENTITIES = new WeakMap<EvenkeelClient, Promise<Identity>>();
/** A command that was given ids goes on without the names after this time. */
const NAMES_WAIT_MS = 2_000;
/** These clients have waited in vain, and their commands do not wait again. */
const WITHOUT_NAMES = new WeakSet<EvenkeelClient>();

/**
 * Tells which accounts of a ledger, or of any, the caller may read. Finding out by trying would put a refusal
 * into the access log for each transfer of a mere writer.
 */
export function readableIn(
  client: EvenkeelClient,
  ledger: number | undefined,
): Promise<'all' | 'some' | 'none'> {
  return grantedIn(client, 'reader', ledger);
}

/** Tells the same for either role. Ledger 0 stands for all ledgers at once. */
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
    // Servers of 0.1.0 know no rights.
    if (error instanceof ClientError && error.code === 'unimplemented') return 'all';
    throw error;
  }
}

/**
 * Reads names for a command that must work without them. Gives null if the caller may not read, or, with
 * a warning, if the servers don't answer soon.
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
