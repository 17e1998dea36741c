import { Hasher } from '../../ledger/audit/hasher.ts';
import { RECORD_KIND, SealBodyWord } from '../../ledger/audit-layout.ts';
import { readSafeU64 } from '../../ledger/words.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { StoreReader } from '../../server/system/store/store.ts';
import type { Backup } from './backup.ts';
import { BackupCut, verifyRoots } from './cut.ts';
import { ChainVerifier, firstBodyOf, partsOfCuts } from './unit-records.ts';

/**
 * Checks a backup increment's signatures against the user's trusted public keys (policy). Today's
 * policy may not name the servers that cosigned an old increment, if they have since left or lost
 * their disks. A later increment then vouches for it, because its Merkle roots cover all earlier
 * records.
 */
export async function verifyOrVouch(
  backup: Backup,
  files: StoreReader,
  cut: BackupCut,
): Promise<void> {
  await cut.verifyManifest(cut.texts.policy, backup.policy);
  try {
    await verifyRoots(cut.folder, cut.about, cut.texts, backup.policy);
  } catch (error) {
    if ((error as EvenkeelError).code !== 'backup_unsigned') throw error;
    if (!(await isVouchedFor(backup, files, cut))) throw error;
  }
}

/**
 * Whether the records after `cut` lead to the Merkle roots of the first later increment that
 * satisfies the user's policy.
 */
async function isVouchedFor(backup: Backup, files: StoreReader, cut: BackupCut): Promise<boolean> {
  const { cluster, epoch, units } = cut.about;
  const later: BackupCut[] = [];
  try {
    for (const named of await backup.folders.chainTo(await backup.folders.newest(), epoch)) {
      const next = await BackupCut.read(files, named);
      if (next.about.cluster !== cluster || next.about.units.length !== units.length) return false;
      later.push(next);
      if (!(await isSigned(next, backup.policy))) continue;
      const hasher = new Hasher();
      for (const [i, { size }] of units.entries()) {
        const check = new ChainVerifier(hasher, i + 1);
        let seal: Uint32Array | undefined;
        for await (const part of partsOfCuts(files, cut, later, i + 1)) {
          const block = check.add(part);
          if (block !== null) seal ??= firstBodyOf(block.records, RECORD_KIND.seal);
        }
        check.finish();
        // An increment cut short would also lead to those roots. So check its end against the next
        // balance snapshot (seal), which records the previous snapshot's number and position.
        if (seal?.[SealBodyWord.after] !== epoch) return false;
        if (readSafeU64(seal, SealBodyWord.sealBefore) !== size) return false;
      }
      return true;
    }
  } catch (error) {
    const { code } = error as EvenkeelError;
    if (code !== 'backup_changed' && code !== 'backup_cut_short') throw error;
  }
  return false;
}

function isSigned(
  { folder, about, texts }: BackupCut,
  policy: Uint8Array | null,
): Promise<boolean> {
  return verifyRoots(folder, about, texts, policy).then(
    () => true,
    () => false,
  );
}
