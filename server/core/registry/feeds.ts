import type { ClusterHorizon } from './horizon.ts';

/** How far a feed's target has come. The registry stores it, so that no horizon passes the feed. */
export interface FeedMark {
  readonly name: string;
  /** The target has all events from before this time, in ms since 1970. */
  readonly beforeMs: number;
  /** The wall clock of the server that the feed told. */
  readonly atMs: number;
}

export interface FeedReport {
  readonly mark: FeedMark;
  /** A smaller change than this is not worth an entry. */
  readonly stepMs: number;
}

/** The time counts and not the last rows, because erasures after these go too. */
export function isBehind({ beforeMs }: FeedMark, horizon: ClusterHorizon | null): boolean {
  return horizon !== null && BigInt(horizon.time) >= BigInt(beforeMs) * 1_000_000n;
}

/**
 * Feeds report every second, but the registry's log is never compacted. So a feed that keeps up gets
 * an entry for each step, and one that catches up gets one whenever it has halved its lag.
 */
export function isWorthAnEntry({ mark, stepMs }: FeedReport, known: FeedMark | undefined): boolean {
  if (known === undefined) return true;
  const gainMs = mark.beforeMs - known.beforeMs;
  if (gainMs > 0) return gainMs >= Math.max(stepMs, mark.atMs - mark.beforeMs);
  return gainMs < -stepMs && mark.atMs - known.atMs >= stepMs / 24;
}

/** Says why this is no valid report, or null. Throws TypeError if the mark is missing. */
export function feedReportProblem({ mark, stepMs }: FeedReport): string | null {
  const areTimes = [mark.beforeMs, mark.atMs, stepMs].every(Number.isSafeInteger);
  return areTimes && typeof mark.name === 'string' ? null : 'no report of a feed';
}
