import type { RandomSource, SimDisk } from '../world/disk.ts';
import type { CrashChooser } from '../world/disk-file.ts';
import { SteppedDisk } from './stepped-disk.ts';

type Left = (choose: CrashChooser) => SteppedDisk;

/**
 * Yields independent copies of the disk in the states that a power cut could leave: all of them if
 * there are at most `limit`, and otherwise `limit` random ones.
 */
export function* powerCutStates(
  disk: SimDisk,
  limit: number,
  random: RandomSource,
): Generator<SteppedDisk> {
  const { count, left } = cutOf(disk);
  if (count <= limit) {
    yield* everyPath(left);
  } else {
    for (let i = 0; i < limit; i++) yield left(wholeSectors((options) => random() % options));
  }
}

/**
 * Yields the disk states after a power cut in which one sector differs from all others: it is torn,
 * or it alone is lost or kept.
 */
export function* oddSectorStates(disk: SimDisk): Generator<SteppedDisk> {
  const { left } = cutOf(disk);
  const versions: number[] = [];
  left((options, what) => {
    if (what === 'sector') versions.push(options);
    return what === 'torn' ? 0 : options - 1;
  });
  for (const others of ['lost', 'kept'] as const) {
    for (const [odd, count] of versions.entries()) {
      // A sector rewritten with the same bytes shows only a tear that leaves garbage, so test just
      // a few.
      if (count === 1 && (others === 'lost' || odd % 8 !== 0)) continue;
      if (count > 1) yield left(allBut(odd, others, null));
      for (const tornHow of count > 1 ? [0, 1, 2] : [2]) yield left(allBut(odd, others, tornHow));
    }
  }
}

function cutOf(disk: SimDisk): { count: number; left: Left } {
  const before = new SteppedDisk(disk).disk;
  before.abandon();
  const left = (choose: CrashChooser) => {
    const after = new SteppedDisk(before);
    after.disk.cutPower(choose);
    return after;
  };
  return { count: before.outcomes(), left };
}

/**
 * Yields the disk state of every combination of choices, by a depth-first walk of the tree of
 * choices.
 */
function* everyPath(left: Left): Generator<SteppedDisk> {
  const path: number[] = [];
  for (;;) {
    const widths: number[] = [];
    yield left(
      wholeSectors((options) => {
        const depth = widths.push(options) - 1;
        path[depth] ??= 0;
        return path[depth]!;
      }),
    );
    path.length = widths.length;
    while (path.length > 0 && path.at(-1) === widths[path.length - 1]! - 1) path.pop();
    if (path.length === 0) return;
    path[path.length - 1]! += 1;
  }
}

function wholeSectors(choose: (options: number) => number): CrashChooser {
  return (options, what) => (what === 'torn' ? 0 : choose(options));
}

/**
 * Returns the choices for a power cut in which the sector `odd` alone is kept or lost, unlike the
 * `others`. With `tornHow` it is torn instead.
 */
function allBut(odd: number, others: 'lost' | 'kept', tornHow: number | null): CrashChooser {
  let sector = -1;
  return (options, what) => {
    switch (what) {
      case 'sector':
        sector += 1;
        if (sector === odd) return tornHow !== null || others === 'lost' ? options - 1 : 0;
        return others === 'lost' ? 0 : options - 1;
      case 'torn':
        return sector === odd && tornHow !== null ? 1 : 0;
      case 'tornHow':
        return tornHow!;
      case 'tornAt':
        return Math.floor(options / 3);
      default:
        // Keep file names and sizes, because the sectors would not exist without them.
        return options - 1;
    }
  };
}
