import fs from 'node:fs';

/**
 * Disk space that must stay free, because servers give up leadership well before their disk is
 * full.
 */
const RESERVE_BYTES = 2 ** 30;
/**
 * Safety factor: the next round may write twice as much as the largest so far, if the machine gets
 * faster.
 */
const GROWTH_TIMES = 2;

/**
 * Returns a function to call after each round, which reports whether the disk of `folder` has space
 * for another round.
 */
export function watchSpace(folder: string): () => boolean {
  const freeBytes = (): number => {
    const { bavail, bsize } = fs.statfsSync(folder);
    return bavail * bsize;
  };
  let [leftBytes, roundBytes] = [freeBytes(), 0];
  return () => {
    const beforeBytes = leftBytes;
    leftBytes = freeBytes();
    roundBytes = Math.max(roundBytes, beforeBytes - leftBytes);
    return leftBytes > GROWTH_TIMES * roundBytes + RESERVE_BYTES;
  };
}
