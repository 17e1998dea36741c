import { BUCKETS, bucketOf } from '../../console/wire/buckets.ts';

/** A latency histogram of the writes that this server has answered, for the console. */
export class WriteTimes {
  readonly counts = new Array<number>(BUCKETS).fill(0);

  readonly add = (tookMs: number, writes = 1): void => {
    this.counts[bucketOf(tookMs)]! += writes;
  };
}
