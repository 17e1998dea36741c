import { openInstitution, parseCharter } from '../../../bank/index.ts';
import { EvenkeelClient } from '../../../client/index.ts';
import type { GuardedCluster } from '../../../server/api/access/testing/cluster.ts';

export const BANK_LEDGER = 7_001;

/** Opens an institution with product 1 as `local`, who keeps the roles for that. */
export async function openBank(cluster: GuardedCluster): Promise<void> {
  for (const role of ['reader', 'writer', 'operator'] as const) await cluster.grant('local', role);
  const firstDay = '2026-01-01';
  const terms = [{ product: 1, from: firstDay, rate: '10%', dayCount: 'ACT/360' }];
  const file = {
    name: 'minibank-EUR',
    ledger: BANK_LEDGER,
    scale: 2,
    timeZone: 'UTC',
    firstDay,
    terms,
  };
  const client = new EvenkeelClient({ addresses: cluster.addresses });
  await openInstitution(client, parseCharter(file)).finally(() => client.close());
}
