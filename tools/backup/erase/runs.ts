// A run that has read a text before its erasure may store it afterwards.
import type { NamedCut } from '../cuts.ts';
import type { Place } from '../place.ts';

/** Gives a cut or base that may still be written: it is unfinished, and none has taken its place. */
export async function unfinishedRun(place: Place): Promise<string | undefined> {
  const { folders } = place;
  const cuts = folders.all.filter(({ isBase }) => !isBase);
  const newestCuts = cuts.filter(({ epoch }) => epoch === cuts.at(-1)!.epoch);
  for (const newest of [newestCuts, basesOf(place).slice(-1)]) {
    const finished = await Promise.all(newest.map((one) => folders.isFinished(one)));
    if (newest.length > 0 && !finished.includes(true)) return newest[0]!.folder;
  }
  return undefined;
}

/** Gives a base that was begun between two listings. Unlike a cut, it takes its texts from the backup. */
export function baseSince(before: Place, after: Place): string | undefined {
  const known = new Set(basesOf(before).map(({ folder }) => folder));
  return basesOf(after).find(({ folder }) => !known.has(folder))?.folder;
}

/** Gives the bases in the order in which they were begun, which their names tell. */
function basesOf({ folders }: Place): NamedCut[] {
  const begun = ({ folder }: NamedCut): string => folder.split('-base-')[1]!;
  return folders.all.filter(({ isBase }) => isBase).sort((a, b) => (begun(a) < begun(b) ? -1 : 1));
}
