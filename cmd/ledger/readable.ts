import { ClientError, type EvenkeelClient, type Identity } from '../../client/index.ts';

/** A command asks once who it is, however many accounts and ledgers it reads. */
const IDENTITIES = new WeakMap<EvenkeelClient, Promise<Identity>>();

/**
 * Tells which accounts of a ledger, or of any, the caller may read. Finding out by trying would put a refusal
 * into the access log for each transfer of a mere writer.
 */
export async function readableIn(
  client: EvenkeelClient,
  ledger: number | undefined,
): Promise<'all' | 'some' | 'none'> {
  if (!IDENTITIES.has(client)) IDENTITIES.set(client, client.whoami());
  try {
    const { inForce, grants } = await IDENTITIES.get(client)!;
    const own = grants.filter(
      (one) => one.role === 'reader' && [0, ledger ?? one.ledger].includes(one.ledger),
    );
    if (!inForce || own.some(({ codes }) => codes.length === 0)) return 'all';
    return own.length === 0 ? 'none' : 'some';
  } catch (error) {
    // Servers of 0.1.0 know no rights.
    if (error instanceof ClientError && error.code === 'unimplemented') return 'all';
    throw error;
  }
}
