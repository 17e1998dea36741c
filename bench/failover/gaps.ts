/** A transfer as its client saw it. All times are of one clock. */
export interface Asked {
  /** The units of its accounts. */
  readonly units: readonly number[];
  readonly dueMs: number;
  /** Null if the client has given up. */
  answeredMs: number | null;
}

/**
 * Finds the longest time within a window in which a client had no answer from one of `units`, the
 * worst of them. A refusal by the ledger's rules is an answer.
 */
export function longestGapMs(
  asked: readonly Asked[],
  units: ReadonlySet<number>,
  window: { readonly fromMs: number; readonly toMs: number },
): number {
  let longest = 0;
  for (const unit of units) {
    const times = asked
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

/** Finds the longest time from when a transfer was due to its answer. */
export function slowestMs(asked: readonly Asked[], units: ReadonlySet<number>): number {
  let slowest = 0;
  for (const { units: touched, dueMs, answeredMs } of asked) {
    if (answeredMs === null || !touched.some((unit) => units.has(unit))) continue;
    slowest = Math.max(slowest, answeredMs - dueMs);
  }
  return slowest;
}

/** Each class of the histogram ends below one of these values; one more has no end. */
const CLASSES_MS = [50, 100, 150, 200, 300, 400, 500, 650, 800, 1_200, 2_000, 3_000] as const;

/** Counts how many gaps fall into each class. */
export function histogram(gaps: readonly number[]): { label: string; count: number }[] {
  const edges: readonly number[] = [0, ...CLASSES_MS];
  return edges.map((low, i) => {
    const high = edges[i + 1] ?? Number.POSITIVE_INFINITY;
    const count = gaps.filter((gap) => gap >= low && gap < high).length;
    return { label: Number.isFinite(high) ? `< ${high}` : `>= ${low}`, count };
  });
}
