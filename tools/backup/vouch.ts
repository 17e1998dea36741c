import { Hasher } from '../../ledger/audit/hasher.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { Files } from '../../server/node/store/store.ts';
import { Cut, verifyRoots } from './cut.ts';
import type { Place } from './place.ts';
import { ChainCheck, partsOfCuts } from './unit-records.ts';

/**
 * Checks a cut as `Cut.verify` does. But a policy of today does not name the servers that cosigned an
 * old cut, if they have left or lost their disks since. A later cut then vouches for the old one's
 * roots, since its own cover all earlier records.
 */
export async function verifyInPlace(place: Place, files: Files, cut: Cut): Promise<void> {
  await cut.verifyManifest(cut.texts.policy, place.policy);
  try {
    await verifyRoots(cut.folder, cut.about, cut.texts, place.policy);
  } catch (error) {
    if ((error as EvenkeelError).code !== 'backup_unsigned') throw error;
    if (!(await isVouchedFor(place, files, cut))) throw error;
  }
}

/** Follows the records from a cut to the first later one that satisfies the policy. */
async function isVouchedFor(place: Place, files: Files, cut: Cut): Promise<boolean> {
  const { cluster, epoch, units } = cut.about;
  const later: Cut[] = [];
  try {
    for (const named of await place.folders.chainTo(await place.folders.newest(), epoch)) {
      const next = await Cut.read(files, named);
      if (next.about.cluster !== cluster || next.about.units.length !== units.length) return false;
      later.push(next);
      if (!(await isSigned(next, place.policy))) continue;
      const hasher = new Hasher();
      for (let unit = 1; unit <= units.length; unit += 1) {
        const check = new ChainCheck(hasher, unit);
        for await (const part of partsOfCuts(files, cut, later, unit)) check.add(part);
        check.finish();
      }
      return true;
    }
  } catch (error) {
    const { code } = error as EvenkeelError;
    if (code !== 'backup_changed' && code !== 'backup_cut_short') throw error;
  }
  return false;
}

function isSigned({ folder, about, texts }: Cut, policy: Uint8Array | null): Promise<boolean> {
  return verifyRoots(folder, about, texts, policy).then(
    () => true,
    () => false,
  );
}
