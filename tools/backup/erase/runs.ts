// A run that has read a text before its erasure may store it afterwards.
import type { NamedCut } from '../cuts.ts';
import type { Place } from '../place.ts';

/** Gives a folder that may still be written: an unfinished base, or the newest cut if no run has finished it. */
export async function unfinishedRun(place: Place): Promise<string | undefined> {
  const { folders } = place;
  const cuts = folders.all.filter(({ isBase }) => !isBase);
  const newestCuts = cuts.filter(({ epoch }) => epoch === cuts.at(-1)!.epoch);
  for (const runs of [newestCuts, ...basesOf(place).map((base) => [base])]) {
    const finished = await Promise.all(runs.map((one) => folders.isFinished(one)));
    if (runs.length > 0 && !finished.includes(true)) return runs[0]!.folder;
  }
  return undefined;
}

/** Gives a base that was begun between two listings. Unlike a cut, it takes its texts from the backup. */
export function baseSince(before: Place, after: Place): string | undefined {
  const known = new Set(basesOf(before).map(({ folder }) => folder));
  return basesOf(after).find(({ folder }) => !known.has(folder))?.folder;
}

function basesOf({ folders }: Place): NamedCut[] {
  return folders.all.filter(({ isBase }) => isBase);
}
