import { describe, expect, test } from 'vitest';
import { WriteBatchMaker } from '../../server/core/books/books.fixture.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../server/core/books/snapshot.ts';
import { decodeState, encodeState } from '../../server/core/catch-up/state-text.ts';
import {
  SNAPSHOT_REFUSED_MS,
  SNAPSHOT_SILENCE_MS_MAX,
  SNAPSHOT_WHOLE_MS_MAX,
  SNAPSHOT_WINDOW_CHUNKS,
} from '../../server/core/limits.ts';
import { SnapshotKind, type SnapshotMessage } from '../../server/core/peers/messages.ts';
import { damageRow } from '../testing/damage-row.ts';
import {
  SnapshotPair,
  type SnapshotPairOptions,
  someWriteBatches,
} from '../testing/snapshot-pair.ts';
import { Random } from '../world/random.ts';

/** Has the source send whole rows, and no sorted runs. */
function withoutRuns(message: SnapshotMessage): SnapshotMessage[] {
  const sent = message.kind === SnapshotKind.open ? decodeState(message.body) : null;
  return [sent === null ? message : { ...message, body: encodeState({ ...sent, form: 'rows' }) }];
}

describe('a snapshot transfer', () => {
  test.each([
    [1, 1_000_000],
    [2, 3_000],
  ])('completes whatever is lost or duplicated on the way (seed %i)', (seed, partRows) => {
    const random = new Random(seed, 'channel');
    const pair = new SnapshotPair({
      seed,
      partRows,
      disturb: (message) =>
        random.chance(0.15) ? [] : random.chance(0.1) ? [message, message] : [message],
    });
    const made = someWriteBatches(seed);
    pair.book(...made);
    pair.writeBatch(pair.target, made.slice(0, 1));
    pair.run(300);
    pair.expectSame();
    expect(pair.windowMax).toBeLessThanOrEqual(SNAPSHOT_WINDOW_CHUNKS);
    expect(pair.windowMax).toBeGreaterThan(1);
  });

  test('with a corrupt chunk is repeated, and is then intact', () => {
    let damaged = 0;
    const pair = new SnapshotPair({
      seed: 4,
      disturb: (message) => {
        if (message.kind !== SnapshotKind.chunk || message.sequence !== 3 || damaged > 0)
          return [message];
        damaged += 1;
        const body = message.body.slice();
        body[100]! ^= 4;
        return [{ ...message, body }];
      },
    });
    pair.book(...someWriteBatches(4));
    pair.run(30);
    expect(pair.lines.join('\n')).toContain('chunk 3 is damaged');
    pair.expectSame();
  });

  test('restarts if it has begun without indexes, and the next source sends none', () => {
    let hasChanged = false;
    const pair = new SnapshotPair({
      seed: 3,
      partRows: 2_000,
      disturb: (message) => (hasChanged ? withoutRuns(message) : [message]),
    });
    pair.book(...someWriteBatches(3));
    pair.run(60, () => {
      if (hasChanged || !pair.lines.some((line) => line.includes('a part of the snapshot'))) return;
      hasChanged = true;
      pair.changeLeader();
    });
    pair.expectSame();
    expect(pair.lines.join('\n')).toContain('the source does not send its sorted runs');
  });

  test.each([
    ['a follower in the same city', [1, 3], 3],
    ['the leader if only that is in the same city', [1], 1],
  ])('takes nearly all from %s', (_whom, near, source) => {
    const pair = new SnapshotPair({ seed: 13, partRows: 2_000 });
    pair.near = near;
    pair.book(...someWriteBatches(13));
    pair.run(30);
    pair.expectSame();
    const all = [...pair.sentBytes.values()].reduce((sum, bytes) => sum + bytes);
    expect(pair.sentBytes.get(source)).toBeGreaterThan(0.9 * all);
  });

  test.each([
    ['a corrupt block', 'transfer_row', false],
    ['a corrupt index', 'run_block', false],
    ['lost a block', 'transfer_row', true],
    ['lost a part of an index', 'run_segment', true],
  ] as const)('is made from another source if the first has %s', (_what, table, isLost) => {
    const pair = new SnapshotPair({ seed: 14, partRows: 2_000 });
    pair.near = [1, 3];
    pair.book(...someWriteBatches(14));
    damageRow(pair.booksOf(3), table, isLost);
    pair.run(60);
    pair.expectSame();
    expect(pair.lines.join()).toMatch(/server 3 refuses|given up: copy_differs/);
  });

  test('keeps to its rate limit, and reports its rate and the time left', () => {
    const pair = new SnapshotPair({ seed: 15, bytesPerSecond: 200_000 });
    pair.book(...someWriteBatches(15));
    pair.run(8);
    const { bytesPerSecond, secondsLeft } = pair.progress!;
    expect(bytesPerSecond / 200_000).toBeCloseTo(1, 0);
    expect(secondsLeft).toBeGreaterThan(0);
    pair.run(120);
    pair.expectSame();
    const allowed = (pair.nowMs / 1_000) * 200_000 + 2 * SNAPSHOT_CHUNK_BYTES;
    expect(pair.sentBytes.get(1)).toBeLessThan(allowed);
    expect(pair.sentBytes.get(1)).toBeGreaterThan(allowed / 2);
  });

  test('ignores the existing rows of a replica that is missing most of them', () => {
    const pair = new SnapshotPair({ seed: 16, partRows: 2_000 });
    const made = someWriteBatches(16);
    pair.book(...made);
    pair.writeBatch(pair.target, made.slice(0, 1));
    pair.run(30);
    pair.expectSame();
    expect(pair.lines.join('\n')).toContain('received the sorted runs');
  });

  test('restarts from empty books if the local rows are not those of the leader', () => {
    const pair = new SnapshotPair({ seed: 5, partRows: 25_000 });
    const made = someWriteBatches(5);
    pair.book(...made);
    const other = structuredClone(made[0]!);
    other.transfers[12]! ^= 1;
    pair.writeBatch(pair.target, [other]);
    pair.run(30);
    expect(pair.lines.join('\n')).toContain(
      'the snapshot transfer is given up: copy_differs: sum of rows',
    );
    pair.expectSame();
  });

  test('waits for the transfer to another server, and retries now and then', () => {
    const pair = new SnapshotPair({ seed: 11 });
    pair.book(...someWriteBatches(11));
    pair.sendToRival();
    pair.run(60, () => pair.sendToRival());
    expect(pair.installs).toBe(0);
    const asked = pair.lines.filter((line) =>
      line.includes('another snapshot transfer is under way'),
    );
    expect(asked.length).toBeGreaterThan(1);
    expect(asked.length).toBeLessThanOrEqual(60_000 / SNAPSHOT_REFUSED_MS);
    pair.run(SNAPSHOT_SILENCE_MS_MAX / 1_000 + 30);
    pair.expectSame();
  });

  test('is aborted at both ends when one falls silent, or when the leader steps down', () => {
    const pair = new SnapshotPair({
      seed: 6,
      disturb: (message) => (message.kind === SnapshotKind.chunk ? [] : [message]),
    });
    pair.book(...someWriteBatches(6));
    pair.writeBatch(pair.target, someWriteBatches(6).slice(0, 3));
    pair.run(SNAPSHOT_SILENCE_MS_MAX / 1_000 + 5);
    expect(pair.lines.join('\n')).toContain('server 1 has stopped sending');
    expect(pair.installs).toBe(0);
    pair.leads = false;
    pair.run(5);
    expect(pair.lines.join('\n')).toContain('refuses: ');
    expect(pair.target.index()).toBe(3);
  });
});

/** Copying takes some 20 minutes, a minute a part. */
const SLOW = { transfers: 4_000, partRows: 200, diskMs: 5_000 };
/** These things happen now and then on the way. */
const BREAKS: readonly [what: string, happen: (pair: SnapshotPair) => void][] = [
  ['the copying server dies', (pair) => pair.restartTarget()],
  ['the leader dies and comes back', (pair) => pair.restartSource()],
  ['another leads', (pair) => pair.changeLeader()],
];

describe('a snapshot transfer that takes longer than 15 minutes', () => {
  const begun = (seed: number, more: Partial<SnapshotPairOptions> = {}) => {
    // A part without indexes has four times the rows that are configured.
    const pair = new SnapshotPair({ seed, ...SLOW, partRows: SLOW.partRows / 4, ...more });
    const maker = new WriteBatchMaker(1, { seed });
    pair.book(maker.next({ accounts: 50, transfers: SLOW.transfers }));
    return { pair, maker };
  };

  test('completes while its source keeps booking', () => {
    const { pair, maker } = begun(7);
    let bookedMs = 0;
    pair.run(3_600, () => {
      if (pair.nowMs - bookedMs < 10_000) return;
      bookedMs = pair.nowMs;
      pair.book(maker.next({ transfers: 10 }));
    });
    expect(pair.installs).toBe(1);
    expect(pair.nowMs).toBeGreaterThan(SNAPSHOT_WHOLE_MS_MAX);
    // The rest is little enough for a log.
    expect(pair.source.index() - pair.target.index()).toBeLessThan(20);
  });

  test('completes though rows are booked as fast as they are sent', () => {
    const { pair, maker } = begun(12);
    let parts = 0;
    pair.run(7_200, () => {
      const seen = pair.lines.filter((line) => line.includes('a part of the snapshot')).length;
      if (seen === parts || pair.installs > 0) return;
      parts = seen;
      pair.book(maker.next({ transfers: SLOW.partRows + 10 }));
    });
    expect(pair.installs).toBe(1);
  });

  test.each(BREAKS)('resumes where it was interrupted when %s', (_what, happen) => {
    const { pair } = begun(8);
    let breaks = 0;
    pair.run(7_200, () => {
      if (pair.nowMs % 90_000 !== 0) return;
      breaks += 1;
      happen(pair);
    });
    pair.expectSame();
    expect(breaks).toBeGreaterThan(5);
    expect(pair.sentTransfers).toBeLessThanOrEqual(SLOW.transfers + breaks * SLOW.partRows);
  });

  const expectPartsKeptWhenLeaderLags = ({ pair, maker }: ReturnType<typeof begun>) => {
    const late = maker.next({ transfers: 1_000 });
    pair.writeBatch(pair.source, [late]);
    let isLate = false;
    pair.run(7_200, () => {
      if (isLate || pair.sentTransfers < SLOW.transfers + 500) return;
      isLate = true;
      pair.changeLeader();
      pair.run(60);
      pair.writeBatch(pair.source, [late]);
    });
    pair.expectSame();
    expect(pair.sentTransfers).toBeLessThanOrEqual(SLOW.transfers + 1_000 + 2 * SLOW.partRows);
  };

  test('resumes from its received parts under a new leader whose books lag', () => {
    expectPartsKeptWhenLeaderLags(begun(10));
  });

  // A source of release 0.4.0 does not wait until its books have the index that is asked for.
  test('keeps its parts when a leader sends from books that lag', () => {
    const disturb = (message: SnapshotMessage): SnapshotMessage[] => {
      const sent = message.kind === SnapshotKind.open ? decodeState(message.body) : null;
      if (sent === null) return [message];
      const state = { ...sent.state, index: Math.min(sent.state.index, copy.pair.source.index()) };
      return [{ ...message, body: encodeState({ ...sent, state }) }];
    };
    const copy = begun(10, { disturb });
    expectPartsKeptWhenLeaderLags(copy);
    expect(copy.pair.lines.join('\n')).toContain("the leader's books are behind");
  });

  test.each([
    ['under way', () => {}],
    ['that broke off', (pair: SnapshotPair) => pair.restartTarget()],
  ])('frees space when the disk is full: one %s', (_what, happen) => {
    const { pair } = begun(12);
    pair.run(300);
    expect(pair.target.hasBuild).toBe(true);
    pair.isDiskFull = true;
    happen(pair);
    pair.run(30);
    expect(pair.target.hasBuild).toBe(false);
    pair.isDiskFull = false;
    pair.run(3_600);
    pair.expectSame();
  });

  test('is discarded once the server can catch up from a leader’s log', () => {
    const { pair } = begun(9);
    pair.run(300);
    pair.restartTarget();
    pair.leads = false;
    pair.run(60);
    expect(pair.target.hasBuild).toBe(true);
    const log = new WriteBatchMaker(1, { seed: 9 });
    pair.writeBatch(pair.target, [log.next({ accounts: 50, transfers: SLOW.transfers })]);
    pair.run(1);
    expect(pair.target.hasBuild).toBe(false);
  });
});
