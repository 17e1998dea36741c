import { type Grant, LOCAL, nameProblem } from '../access/grant.ts';
import { FEEDS_MAX, FEEDS_PER_CALLER_MAX } from '../limits.ts';
import type { ClusterHorizon, HorizonRefusal } from './horizon.ts';

/** How far a feed's target has come. The registry stores it, so that no horizon passes the feed. */
export interface FeedMark {
  /** It begins with the `feedPrefix` of the caller that has reported it. */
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

/** Servers report under this name how far backups have come. No caller can give an empty name. */
export const BACKUP_FEED = '';

export function feedPrefix(caller: string): string {
  return caller === '' || caller === LOCAL ? '' : `${caller}/`;
}

/**
 * Gives a function that tells the prefix of the caller to whom a feed belongs. Names of callers may have
 * slashes too, so the longest one with a grant counts.
 */
export function feedOwners(grants: readonly Pick<Grant, 'name'>[]): (feed: string) => string {
  const granted = new Set(grants.map(({ name }) => name));
  return (feed) => {
    const callers = Array.from(feed.matchAll(/\//g), ({ index }) => feed.slice(0, index));
    const owner = callers.findLast((name) => granted.has(name)) ?? callers[0] ?? '';
    return nameProblem(owner) === null ? feedPrefix(owner) : '';
  };
}

/** Refuses a new name for which its caller has no room. A known feed may always report. */
export function feedRefusal(
  name: string,
  marks: readonly FeedMark[],
  grants: readonly Pick<Grant, 'name'>[],
): HorizonRefusal | null {
  if (name === BACKUP_FEED || marks.some((mark) => mark.name === name)) return null;
  const feeds = marks.filter((mark) => mark.name !== BACKUP_FEED);
  const ownerOf = feedOwners(grants);
  const owner = ownerOf(name);
  const own = feeds.filter((mark) => ownerOf(mark.name) === owner).length;
  if (own < FEEDS_PER_CALLER_MAX && feeds.length < FEEDS_MAX) return null;
  const message = `the cluster knows ${own} feeds of this caller and ${feeds.length} in all, and takes ${FEEDS_PER_CALLER_MAX} and ${FEEDS_MAX}; keep a feed's name from one start to the next, and have 'evenkeel archive --ignore-feed' forget those that are gone`;
  return { code: 'too_many_feeds', message };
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
