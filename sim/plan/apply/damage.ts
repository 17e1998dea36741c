import { BLOCK_BYTES, RECORDS_OFFSET } from '../../../server/core/log/format.ts';
import { VOTES_FILE, VOTES_SLOT_BYTES } from '../../../server/core/log/votes.ts';
import type { SimDisk } from '../../world/disk.ts';
import type { Host } from '../../world/host.ts';
import type { Random } from '../../world/random.ts';

const TRIES = 200;

/**
 * Flips bits in what the log holds, and in one copy of its votes at most: with all copies gone
 * nothing tells what the server has promised, and it must be replaced.
 */
export function rot(disk: SimDisk, places: number, random: Random): void {
  for (let i = 0; i < places; i += 1) {
    const isVote = random.chance(0.1);
    const [name, from, to] = isVote
      ? ([VOTES_FILE, 0, VOTES_SLOT_BYTES] as const)
      : ([segmentOf(disk, random), RECORDS_OFFSET, Number.POSITIVE_INFINITY] as const);
    if (name === null) continue;
    const bytes = disk.peek(name);
    const offset = usedByte(bytes, from, Math.min(to, bytes.length), random);
    if (offset !== null) disk.flipBit(name, offset, random.below(8));
  }
}

/** The next write goes to a block of a segment, whatever it was meant for. */
export function misdirect(disk: SimDisk, random: Random): void {
  const name = segmentOf(disk, random);
  if (name === null) return;
  const block = random.below(Math.ceil(disk.size(name) / BLOCK_BYTES));
  disk.misdirectNextWrite(name, block * BLOCK_BYTES, true);
}

/** Damages so many pages, each in the books of any unit. */
export function damageBooks({ books }: Host, pages: number, random: Random): void {
  const all = [...books.values()];
  for (let i = 0; i < pages && all.length > 0; i += 1) {
    const one = random.pick(all);
    const neighbours = all.filter((other) => other !== one).map(({ file }) => file);
    one.damage((disk) => disk.damage(random, neighbours));
  }
}

function segmentOf(disk: SimDisk, random: Random): string | null {
  const names = disk.list().filter((name) => name.endsWith('.seg'));
  return names[random.below(names.length)] ?? null;
}

/** Looks for a place where something is written. Null means that none was found. */
function usedByte(bytes: Uint8Array, from: number, to: number, random: Random): number | null {
  for (let i = 0; i < TRIES && from < to; i += 1) {
    const offset = from + random.below(to - from);
    if (bytes[offset] !== 0) return offset;
  }
  return null;
}
