import type { EraseNoteResult, EvenkeelClient } from '../../client/index.ts';
import { ALL_LEDGERS } from '../../server/core/access/grant.ts';
import { ERASED_IDS_MAX } from '../../server/core/limits.ts';
import { withCopies } from '../../tools/backup/erase/copies.ts';
import { eraseInBackup } from '../../tools/backup/erase/erase.ts';
import type { Scope } from '../../tools/backup/erase/files.ts';
import { Place } from '../../tools/backup/place.ts';
import { onBackup } from '../backup/backup-flags.ts';
import {
  type IdentityFlags,
  identitiesIn,
  type RecipientFlags,
  recipientsIn,
} from '../backup/key-flags.ts';

export interface EraseFlags extends IdentityFlags, RecipientFlags {
  readonly formerCluster?: readonly string[];
}

export interface Erased extends EraseNoteResult {
  /** This run has taken a text out of the backup. */
  readonly erasedInBackup?: boolean;
}

/** The cluster comes first, so that its rights and four eyes decide, and its access log has the ids. */
export async function eraseWithBackup(
  client: EvenkeelClient,
  ids: readonly bigint[],
  backup: string,
  flags: EraseFlags,
): Promise<Erased[]> {
  const [identities, recipients] = [await identitiesIn(flags), await recipientsIn(flags)];
  const [{ clusterId }, { inForce, grants }] = [await client.topology(), await client.whoami()];
  const ledgers = grants.filter(({ role }) => role === 'compliance').map(({ ledger }) => ledger);
  return onBackup(backup, `searching ${backup}`, async ({ store, progress }) => {
    const scope: Scope = {
      place: await Place.open(store, null, identities),
      clusterIds: [clusterId, ...(flags.formerCluster ?? [])],
      isAllowed: (ledger) => !inForce || ledgers.includes(ALL_LEDGERS) || ledgers.includes(ledger),
      onFolder: (done, total) =>
        progress.update(`searching ${backup}: ${done} of ${total} folders`),
    };
    await scope.place.assertAllRead(recipients?.keys ?? []);
    const all = await withCopies(scope, ids);
    const results: EraseNoteResult[] = [];
    try {
      while (all.length > 0)
        results.push(...(await client.eraseNotes(all.splice(0, ERASED_IDS_MAX))));
    } catch (error) {
      // An approval erases only in the cluster.
      progress.note(`nothing is erased in ${backup} until you repeat this command`);
      throw error;
    }
    const known = results.filter(({ status }) => status !== 'not_found').map(({ id }) => id);
    const erased = await eraseInBackup(scope, store, recipients, known);
    return results.map((result) => ({ ...result, erasedInBackup: erased.has(result.id) }));
  });
}
