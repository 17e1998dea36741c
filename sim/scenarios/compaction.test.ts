import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import type { Books } from '../../server/core/books/books.ts';
import { COMPACT_MS } from '../../server/core/limits.ts';
import { LogCompactor } from '../../server/core/replication/compaction.ts';
import type { RaftGroup } from '../../server/core/replication/group.ts';
import { LogRun, seededRandom } from '../testing/log-run.ts';

const ENTRIES = 20;
const ENTRY_BYTES = 100;

interface Given {
  readonly stored?: number;
  readonly durable?: number;
  readonly pinned?: number;
  readonly match?: number;
  readonly neededEntries?: number;
}

/**
 * Returns the first index that the log still has after a tick in each of the states. It is
 * configured to keep one entry.
 */
function firstKept(...states: Given[]): number {
  let given: Given;
  const run = new LogRun(seededRandom(1), { segmentBytes: 1 << 20, cacheBytes: 0 });
  for (let index = 1; index <= ENTRIES; index++) {
    const payload = new Uint8Array(ENTRY_BYTES);
    run.write({ unit: 1, entry: { index, term: 1, kind: 1, payload } });
  }
  const books = {
    index: () => given.stored ?? ENTRIES,
    sync: (done: (error: null, durable: number) => void) => done(null, given.durable ?? ENTRIES),
  } as unknown as Books;
  const peer = () => ({ recentlyActive: true, match: given.match ?? ENTRIES });
  const group = {
    raft: { role: 'leader', status: () => ({ peers: [peer()] }) },
    membershipAt: () => votersOnly([1, 2, 3]),
  } as unknown as RaftGroup;
  const options = {
    unit: 1,
    books,
    sizes: () => ({
      keepBytes: ENTRY_BYTES,
      purgeKeepBytes: 0,
      neededBytesMax: (states[0]!.neededEntries ?? 4) * ENTRY_BYTES,
    }),
    pinnedAt: () => given.pinned ?? null,
  };
  const fatal = (error: Error) => {
    throw error;
  };
  const compaction = new LogCompactor({ ...options, fatal }, run.log, group);
  for (const [i, state] of states.entries()) {
    given = state;
    compaction.tick(i * COMPACT_MS);
  }
  return run.log.unit(1).firstIndex();
}

describe('compaction', () => {
  it('drops everything except what must be kept', () => {
    expect(firstKept({})).toBe(ENTRIES);
  });

  it('C127 keeps what the books do not hold durably, though they hold it', () => {
    expect(firstKept({ durable: 9 })).toBe(10);
    // A peer or a snapshot may set the bound, too.
    expect(firstKept({ durable: 9, match: 17 })).toBe(10);
  });

  it('keeps the entries that follow a snapshot being sent', () => {
    expect(firstKept({ pinned: 17 })).toBe(18);
  });

  it('C127 keeps what a peer in touch lacks, within bounds', () => {
    expect(firstKept({ match: 17 })).toBe(18);
    expect(firstKept({ match: 0 })).toBeGreaterThan(1);
  });

  it.each<[string, Given]>([
    ['books that lag', { stored: 0 }],
    ['books that are not durable', { durable: 0 }],
    ['a peer that lags', { match: 0, neededEntries: ENTRIES }],
    ['a copy of the books', { pinned: 0, neededEntries: ENTRIES }],
  ])('lets go of what it has kept for %s, though the log grows no more', (_, before) => {
    expect(firstKept(before)).toBe(1);
    expect(firstKept(before, {})).toBe(ENTRIES);
  });
});
