import fs from 'node:fs';

/** Servers stop leading well before their disk is full. */
const RESERVE_BYTES = 2 ** 30;
/** A round writes this many times more than the largest so far if the machine gets faster. */
const GROWTH_TIMES = 2;

/** Gives a function that tells, after each round, whether the folder's disk can take another. */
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
