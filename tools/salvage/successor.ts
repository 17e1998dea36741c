import { ArchivedError, type EvenkeelClient, type Transfer } from '../../client/index.ts';

/**
 * The client methods needed to rebook, in the new (successor) cluster, the writes that a forced
 * failover lost.
 */
export type SuccessorClient = Pick<
  EvenkeelClient,
  | 'ledgers'
  | 'createLedger'
  | 'lookupAccounts'
  | 'createAccounts'
  | 'lookupTransfers'
  | 'queryTransfers'
  | 'createTransfers'
  | 'eraseNotes'
>;

/**
 * Looks up transfers, and leaves out archived ones instead of failing. That is safe for salvage:
 * the ledger refuses to book an archived id again.
 */
export async function lookUpUnarchived(
  client: Pick<EvenkeelClient, 'lookupTransfers'>,
  ids: readonly bigint[],
  notes = false,
): Promise<Transfer[]> {
  try {
    return await client.lookupTransfers(ids, { notes });
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
    if (ids.length === 1) return [];
    const first = await lookUpUnarchived(client, ids.slice(0, ids.length >> 1), notes);
    return first.concat(await lookUpUnarchived(client, ids.slice(ids.length >> 1), notes));
  }
}
