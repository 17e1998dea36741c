import { ClientError, type EvenkeelClient } from '../../client/index.ts';

/**
 * Tells which accounts of a ledger, or of any, the caller may read. Finding out by trying would put a refusal
 * into the access log for each transfer of a mere writer.
 */
export async function readableIn(
  client: EvenkeelClient,
  ledger: number | undefined,
): Promise<'all' | 'some' | 'none'> {
  try {
    const { inForce, grants } = await client.whoami();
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
