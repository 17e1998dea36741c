import { encodeMembership } from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { crossingsForBooks } from '../../../ledger/backup/crossings.ts';
import type { BackupChain } from '../chain.ts';
import { buildUnits } from '../replay/threads.ts';
import type { BuiltUnit } from '../replay/unit.ts';

export interface RestoreOptions {
  /** The folder in which the units' SQLite books are created. */
  readonly folder: string;
  readonly clusterId: string;
  readonly membership: Membership;
  /** Progress callback, in records. It may throw to cancel the work. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}

/**
 * One shard's (unit's) SQLite database, rebuilt from a backup and ready to be copied to each server
 * of the new cluster. It counts as having applied the Raft log up to `index`, so the new log must
 * begin after that.
 */
export type RestoredBooks = Pick<BuiltUnit, 'unit' | 'file' | 'index' | 'keyGeneration'>;

/**
 * Builds every unit's SQLite books as of the backup chain's last increment, and verifies each as
 * `evenkeel verify-books` does. Throws `restore_failed` and the errors of reading a backup; the
 * files are then unusable.
 */
export async function restoreBooks(
  chain: BackupChain,
  options: RestoreOptions,
): Promise<RestoredBooks[]> {
  const crossings = crossingsForBooks(await chain.crossings());
  const erasures = await chain.erasures(options.onWarning);
  const membership = encodeMembership(options.membership);
  return buildUnits(chain, { ...options, erasures }, (unit) => {
    return { crossings: crossings[unit - 1]!, membership };
  });
}
