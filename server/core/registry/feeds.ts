import { type Grant, LOCAL, nameProblem } from '../access/grant.ts';
import { FEEDS_MAX, FEEDS_PER_CALLER_MAX } from '../limits.ts';
import type { ClusterHorizon, HorizonRefusal } from './horizon.ts';

/**
 * How far a change feed has delivered events to its target. The cluster's metadata stores it, so
 * that archiving doesn't delete transfers that the feed still needs.
 */
export interface FeedProgress {
  /** The feed's name. It begins with `CALLER/` if a named caller reported it. */
  readonly name: string;
  /** The time before which the feed's target has all events, in ms since 1970. */
  readonly beforeMs: number;
  /**
   * Wall-clock time of the report on the server that received it, in ms since 1970. For a backup,
   * the time of its last increment.
   */
  readonly atMs: number;
}

export interface FeedReport {
  readonly mark: FeedProgress;
  /** The least progress, in ms, that is worth an entry in the cluster's metadata log. */
  readonly stepMs: number;
}

/**
 * The feed name under which servers report the progress of backups. It can't clash, because no
 * caller can use an empty name.
 */
export const BACKUP_FEED = '';

export function feedPrefix(caller: string): string {
  return caller === '' || caller === LOCAL ? '' : `${caller}/`;
}

/**
 * Returns a function that maps a feed's name to the prefix of the caller that owns it. Callers'
 * names may contain slashes too, so the longest prefix that has a grant wins.
 */
export function feedOwners(grants: readonly Pick<Grant, 'name'>[]): (feed: string) => string {
  const granted = new Set(grants.map(({ name }) => name));
  return (feed) => {
    const callers = Array.from(feed.matchAll(/\//g), ({ index }) => feed.slice(0, index));
    const owner = callers.findLast((name) => granted.has(name)) ?? callers[0] ?? '';
    return nameProblem(owner) === null ? feedPrefix(owner) : '';
  };
}

/**
 * Refuses a new feed name if its caller, or the cluster, has the maximum number of feeds. An
 * existing feed may always report.
 */
export function feedRefusal(
  name: string,
  progress: readonly FeedProgress[],
  grants: readonly Pick<Grant, 'name'>[],
): HorizonRefusal | null {
  if (name === BACKUP_FEED || progress.some((mark) => mark.name === name)) return null;
  const feeds = progress.filter((mark) => mark.name !== BACKUP_FEED);
  const ownerOf = feedOwners(grants);
  const owner = ownerOf(name);
  const own = feeds.filter((mark) => ownerOf(mark.name) === owner).length;
  if (own < FEEDS_PER_CALLER_MAX && feeds.length < FEEDS_MAX) return null;
  const message = `the cluster knows ${own} feeds of this caller (at most ${FEEDS_PER_CALLER_MAX}) and ${feeds.length} in all (at most ${FEEDS_MAX}); keep a feed's name from one start to the next, and use 'evenkeel archive --ignore-feed' to forget feeds that no longer exist`;
  return { code: 'too_many_feeds', message };
}

/**
 * Whether archiving has overtaken a change feed: its progress is not past the time up to which data
 * is archived (horizon). It compares with that time and not the last archived transfer, because
 * later erasures of remittance information are archived too.
 */
export function isBehind({ beforeMs }: FeedProgress, horizon: ClusterHorizon | null): boolean {
  return horizon !== null && BigInt(horizon.time) >= BigInt(beforeMs) * 1_000_000n;
}

/**
 * Whether a change feed's progress report should be stored in the cluster's metadata log. Feeds
 * report every second, but that log is never compacted. So a feed that keeps up gets an entry every
 * `stepMs`, and one that catches up gets one whenever it has halved its lag.
 */
export function isWorthAnEntry(
  { mark, stepMs }: FeedReport,
  existing: FeedProgress | undefined,
): boolean {
  if (existing === undefined) return true;
  const gainMs = mark.beforeMs - existing.beforeMs;
  if (gainMs > 0) return gainMs >= Math.max(stepMs, mark.atMs - mark.beforeMs);
  return gainMs < -stepMs && mark.atMs - existing.atMs >= stepMs / 24;
}

/**
 * Returns why a feed's progress report is malformed, or null. Throws TypeError if `mark` is
 * missing.
 */
export function feedReportProblem({ mark, stepMs }: FeedReport): string | null {
  const areTimes = [mark.beforeMs, mark.atMs, stepMs].every(Number.isSafeInteger);
  return areTimes && typeof mark.name === 'string' ? null : 'no report of a feed';
}
