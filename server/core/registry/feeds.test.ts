import { expect, it } from 'vitest';
import { FEEDS_MAX, FEEDS_PER_CALLER_MAX } from '../limits.ts';
import {
  BACKUP_FEED,
  type FeedProgress,
  feedOwners,
  feedRefusal,
  isBehind,
  isWorthAnEntry,
} from './feeds.ts';
import { RegistryState } from './state.ts';
import { horizonAt } from './testing/horizon.ts';

const DAY_MS = 86_400_000;

/**
 * Returns the progress reports that get a log entry, for a feed that reports every minute for 3
 * days.
 */
function logged(beforeMsAt: (nowMs: number, minute: number) => number): FeedProgress[] {
  const marks: FeedProgress[] = [];
  for (let minute = 0; minute < 3 * 1_440; minute += 1) {
    const atMs = 1_000 * DAY_MS + minute * 60_000;
    const mark = { name: 'lake', beforeMs: Math.min(beforeMsAt(atMs, minute), atMs), atMs };
    if (isWorthAnEntry({ mark, stepMs: DAY_MS }, marks.at(-1))) marks.push(mark);
  }
  return marks;
}

it('a feed that keeps up gets an entry a day, and one that stands still gets one', () => {
  expect(logged((nowMs) => nowMs - 300_000)).toHaveLength(3);
  expect(logged(() => 5)).toHaveLength(1);
});

it('a feed that catches up over years gets few entries, and ends less than a day behind', () => {
  const marks = logged((_, minute) => minute * DAY_MS);
  expect(marks.length).toBeLessThan(15);
  expect(marks.at(-1)!.beforeMs).toBeGreaterThanOrEqual(1_002 * DAY_MS);
});

it('a feed that jumps to and fro gets two entries an hour', () => {
  expect(logged((nowMs, minute) => (minute % 2 === 0 ? nowMs : 0)).length).toBeLessThan(150);
  expect(logged((nowMs, minute) => (minute === 0 ? nowMs : 0)).at(-1)!.beforeMs).toBe(0);
});

it('a horizon forgets the feeds that it passes', () => {
  const horizon = horizonAt(5, 50_000);
  const marks = [50_000, 50_001].map((beforeMs) => ({ name: `${beforeMs}`, beforeMs, atMs: 1 }));
  expect(marks.map((mark) => isBehind(mark, horizon))).toEqual([true, false]);
  // Notes may have been erased between the last rows and the seals.
  const idle = { ...horizon, units: horizon.units.map((unit) => ({ ...unit, row: '1' })) };
  expect(isBehind(marks[0]!, idle)).toBe(true);
  const state = new RegistryState();
  state.apply(
    { entry: 'topology', topology: { zones: [], servers: [], ledgers: [], units: 2 } },
    1,
  );
  for (const mark of [...marks, ...marks]) state.apply({ entry: 'feed', mark }, 2);
  expect(state.feeds).toEqual(marks);
  state.apply({ entry: 'horizon', horizon }, 3);
  expect(state.feeds).toEqual(marks.slice(1));
});

const GRANTS = ['cert:ann', 'uri:spiffe://bank/app', 'uri:spiffe://bank/app/lake'].map((name) => ({
  name,
}));

it.each([
  ['cert:ann/evenkeel@/srv/lake', 'cert:ann/'],
  ['cert:revoked/evenkeel@/srv/lake', 'cert:revoked/'],
  ['uri:spiffe://bank/app/lakes/one', 'uri:spiffe://bank/app/'],
  ['uri:spiffe://bank/app/lake/one', 'uri:spiffe://bank/app/lake/'],
  ['evenkeel@s3://lake/retail', ''],
  ['local/lake', ''],
  ['lake', ''],
])('the feed %s belongs to the caller with the prefix "%s"', (feed, prefix) => {
  expect(feedOwners(GRANTS)(feed)).toBe(prefix);
});

it('a caller gets a quota of feed names, and keeps those that it has beyond it', () => {
  const codeOf = (name: string, count: number) => {
    const feeds = Array.from({ length: count }, (_, i) => ({
      name: `cert:ann/${i}`,
      beforeMs: 1,
      atMs: 1,
    }));
    return feedRefusal(name, feeds, GRANTS)?.code;
  };
  expect(codeOf('cert:ann/new', FEEDS_PER_CALLER_MAX - 1)).toBeUndefined();
  expect(codeOf('cert:ann/new', FEEDS_PER_CALLER_MAX)).toBe('too_many_feeds');
  // Release 0.3.0 let one caller store 256.
  expect(codeOf('cert:ann/255', 256)).toBeUndefined();
  expect(codeOf('cert:bob/lake', 256)).toBeUndefined();
  expect(codeOf(BACKUP_FEED, FEEDS_MAX)).toBeUndefined();
  expect(codeOf('cert:bob/lake', FEEDS_MAX)).toBe('too_many_feeds');
});
