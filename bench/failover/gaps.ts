/** The timing of one transfer as its client saw it. All times are on one clock. */
export interface TransferTiming {
  /** The units of the transfer's two accounts. */
  readonly units: readonly number[];
  readonly dueMs: number;
  /** Time of the response. Null if there was none, as when the client gave up. */
  answeredMs: number | null;
}

/**
 * Returns the longest time within `window` in which some unit of `units` answered none of the
 * transfers. A refusal by the ledger's rules counts as a response.
 */
export function longestGapMs(
  sent: readonly TransferTiming[],
  units: ReadonlySet<number>,
  window: { readonly fromMs: number; readonly toMs: number },
): number {
  let longest = 0;
  for (const unit of units) {
    const times = sent
      .filter(({ units: touched }) => touched.includes(unit))
      .flatMap(({ answeredMs }) => (answeredMs === null ? [] : [answeredMs]))
      .filter((atMs) => atMs > window.fromMs && atMs < window.toMs)
      .sort((a, b) => a - b);
    let lastMs = window.fromMs;
    for (const atMs of [...times, window.toMs]) {
      longest = Math.max(longest, atMs - lastMs);
      lastMs = atMs;
    }
  }
  return longest;
}

/**
 * Returns the highest latency, from the scheduled send time, of the answered transfers that touch
 * one of `units`.
 */
export function slowestMs(sent: readonly TransferTiming[], units: ReadonlySet<number>): number {
  let slowest = 0;
  for (const { units: touched, dueMs, answeredMs } of sent) {
    if (answeredMs === null || !touched.some((unit) => units.has(unit))) continue;
    slowest = Math.max(slowest, answeredMs - dueMs);
  }
  return slowest;
}

/** Exclusive upper bounds of the histogram's buckets. A last bucket is unbounded. */
const CLASSES_MS = [50, 100, 150, 200, 300, 400, 500, 650, 800, 1_200, 2_000, 3_000] as const;

/** Counts the gaps (in ms) in each bucket of CLASSES_MS. */
export function histogram(gaps: readonly number[]): { label: string; count: number }[] {
  const edges: readonly number[] = [0, ...CLASSES_MS];
  return edges.map((low, i) => {
    const high = edges[i + 1] ?? Number.POSITIVE_INFINITY;
    const count = gaps.filter((gap) => gap >= low && gap < high).length;
    return { label: Number.isFinite(high) ? `< ${high}` : `>= ${low}`, count };
  });
}
