import { randomInt } from 'node:crypto';
import { isFree } from '../../../live/cluster/free-ports.ts';

/** Finds the first of `count` free ports in a row, below those that the system hands out. */
export async function freePortRange(count: number): Promise<number> {
  for (;;) {
    const first = randomInt(20_000, 30_000);
    const free = await Promise.all(Array.from({ length: count }, (_, i) => isFree(first + i)));
    if (!free.includes(false)) return first;
  }
}
