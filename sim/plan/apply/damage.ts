import { BLOCK_BYTES, RECORDS_OFFSET } from '../../../server/core/log/format.ts';
import { VOTES_FILE, VOTES_SLOT_BYTES } from '../../../server/core/log/votes.ts';
import type { SimDisk } from '../../world/disk.ts';
import type { Host } from '../../world/host.ts';
import type { Random } from '../../world/random.ts';

const TRIES = 200;

/**
 * Flips up to `flips` bits in the log's written bytes. At most one stored copy of the Raft votes is
 * hit, because a server that loses all of them doesn't know how it voted, and must be replaced.
 */
export function flipBits(disk: SimDisk, flips: number, random: Random): void {
  for (let i = 0; i < flips; i += 1) {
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

/** Redirects the disk's next write to a random block of a log segment. */
export function misdirect(disk: SimDisk, random: Random): void {
  const name = segmentOf(disk, random);
  if (name === null) return;
  const block = random.below(Math.ceil(disk.size(name) / BLOCK_BYTES));
  disk.misdirectNextWrite(name, block * BLOCK_BYTES, true);
}

/** Damages `pages` pages, each in the SQLite files of a random unit on the host. */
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

/** Returns the offset of a random non-zero byte in [from, to), or null if none was found. */
function usedByte(bytes: Uint8Array, from: number, to: number, random: Random): number | null {
  for (let i = 0; i < TRIES && from < to; i += 1) {
    const offset = from + random.below(to - from);
    if (bytes[offset] !== 0) return offset;
  }
  return null;
}
