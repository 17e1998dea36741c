import type { EraseNoteResult, EvenkeelClient } from '../../client/index.ts';
import { RuleVersion } from '../../ledger/layout.ts';
import { ALL_LEDGERS } from '../../server/core/access/grant.ts';
import { ERASED_IDS_MAX } from '../../server/core/limits.ts';
import { Backup } from '../../tools/backup/backup.ts';
import { eraseInBackup } from '../../tools/backup/erase/erase.ts';
import type { EraseScope } from '../../tools/backup/erase/files.ts';
import { idsInBackup, withNoteCopies } from '../../tools/backup/erase/note-copies.ts';
import { baseSince, unfinishedRun } from '../../tools/backup/erase/runs.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { onBackup } from '../backup/backup-flags.ts';
import {
  type IdentityFlags,
  identitiesIn,
  type RecipientFlags,
  recipientsIn,
} from '../options/backup-keys.ts';

export interface EraseFlags extends IdentityFlags, RecipientFlags {
  readonly formerCluster?: readonly string[];
}

export interface ErasureOutcome extends EraseNoteResult {
  /** Whether this run erased the transfer's note from the backup. Undefined without `--backup`. */
  readonly erasedInBackup?: boolean;
}

/**
 * Erases transfer notes in the cluster, and then in the backup. The cluster goes first, so that its
 * access control and four-eyes rule apply, and its access log records the ids.
 */
export async function eraseWithBackup(
  client: EvenkeelClient,
  ids: readonly bigint[],
  backup: string,
  flags: EraseFlags,
): Promise<ErasureOutcome[]> {
  const [identities, recipients] = [await identitiesIn(flags), await recipientsIn(flags)];
  const [{ clusterId, clusterVersion = 0 }, { inForce, grants }] = [
    await client.topology(),
    await client.whoami(),
  ];
  if (clusterVersion < RuleVersion.backupErasure) {
    const text =
      "--backup: release 0.4.0 can't read a backup with erased notes; upgrade all servers first";
    throw new FailedError(text, { code: 'release_too_old' });
  }
  const ledgers = grants.filter(({ role }) => role === 'compliance').map(({ ledger }) => ledger);
  return onBackup(backup, `searching ${backup}`, async ({ store, progress }) => {
    const scope: EraseScope = {
      backup: await Backup.open(store, null, identities),
      clusterIds: [clusterId, ...(flags.formerCluster ?? [])],
      isAllowed: (ledger) => !inForce || ledgers.includes(ALL_LEDGERS) || ledgers.includes(ledger),
      onFolder: (done, total) =>
        progress.update(`searching ${backup}: ${done} of ${total} folders`),
    };
    await scope.backup.assertRecipients(recipients?.keys ?? []);
    const all = await withNoteCopies(scope, ids);
    const results: EraseNoteResult[] = [];
    try {
      while (all.length > 0)
        results.push(...(await client.eraseNotes(all.splice(0, ERASED_IDS_MAX))));
    } catch (error) {
      // If the error is `approval_needed`, the approval will erase only in the cluster.
      progress.note(`nothing is erased in ${backup} until you repeat this command`);
      throw error;
    }
    // Reopen the backup, because a backup job may have stored the notes during the search.
    const now = { ...scope, backup: await Backup.open(store, null, identities) };
    const unfinished = await unfinishedRun(now.backup);
    const unknown = results.filter(({ status }) => status === 'not_found').map(({ id }) => id);
    // After a restore or a disaster promotion, some transfers may exist only in the backup.
    const left = await idsInBackup(now, unknown);
    const found = results.map(({ id }) => id).filter((id) => !unknown.includes(id));
    const erased = await eraseInBackup(now, store, recipients, [...found, ...left], unknown);
    const running = unfinished ?? baseSince(now.backup, await Backup.open(store, null, identities));
    if (running !== undefined) {
      const text = `${running} is unfinished, and the backup job that writes it may still store the notes; repeat this command after a backup job has ended, or delete that folder if its job has died`;
      throw new FailedError(text, { code: 'unavailable' });
    }
    return results.map(({ id, status }) => ({
      id,
      status: left.includes(id) ? 'archived' : status,
      erasedInBackup: erased.has(id),
    }));
  });
}
