// Detects backup runs that race with an erasure: a run that read a note's text before the erasure
// may store it afterwards.

import type { Backup } from '../backup.ts';
import type { NamedCut } from '../folder-names.ts';

/**
 * Returns a backup folder that a run may still be writing, if any: an unfinished base backup, or
 * the newest increment if no run has finished it.
 */
export async function unfinishedRun(backup: Backup): Promise<string | undefined> {
  const { folders } = backup;
  const cuts = folders.all.filter(({ isBase }) => !isBase);
  const newestCuts = cuts.filter(({ epoch }) => epoch === cuts.at(-1)!.epoch);
  for (const runs of [newestCuts, ...basesOf(backup).map((base) => [base])]) {
    const finished = await Promise.all(runs.map((one) => folders.isFinished(one)));
    if (runs.length > 0 && !finished.includes(true)) return runs[0]!.folder;
  }
  return undefined;
}

/**
 * Given a backup as listed before and after an erasure of remittance texts, returns the folder of a
 * full (base) backup that was started in between, if any. That base may still contain the texts,
 * because it is built from the backup's files and not from the cluster.
 */
export function baseSince(before: Backup, after: Backup): string | undefined {
  const known = new Set(basesOf(before).map(({ folder }) => folder));
  return basesOf(after).find(({ folder }) => !known.has(folder))?.folder;
}

function basesOf({ folders }: Backup): NamedCut[] {
  return folders.all.filter(({ isBase }) => isBase);
}
