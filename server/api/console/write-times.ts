import { BUCKETS, bucketOf } from '../../console/wire/buckets.ts';

/** Counts a server's answered writes by how long they took. */
export class WriteTimes {
  readonly counts = new Array<number>(BUCKETS).fill(0);

  readonly add = (tookMs: number, writes = 1): void => {
    this.counts[bucketOf(tookMs)]! += writes;
  };
}
