/**
 * Resolution of the latency histogram: each bucket ends 9 % above the previous one. The last takes
 * everything beyond about 30 s.
 */
const BUCKETS_PER_DOUBLING = 8;
const FIRST_END_MS = 0.125;
export const BUCKETS = 145;

export function bucketOf(ms: number): number {
  const bucket = Math.ceil(Math.log2(Math.max(ms / FIRST_END_MS, 1)) * BUCKETS_PER_DOUBLING);
  return Math.min(bucket, BUCKETS - 1);
}

/**
 * Returns a quantile (0 to 1) of a latency histogram, as the upper bound of its bucket in ms.
 * Returns null if the histogram is empty.
 */
export function quantileMs(counts: readonly number[], quantile: number): number | null {
  const wanted = quantile * counts.reduce((sum, count) => sum + count, 0);
  let reached = 0;
  for (const [bucket, count] of counts.entries()) {
    reached += count;
    if (count > 0 && reached >= wanted) return FIRST_END_MS * 2 ** (bucket / BUCKETS_PER_DOUBLING);
  }
  return null;
}
