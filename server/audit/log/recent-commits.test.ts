import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { receiveMessageOnPort } from 'node:worker_threads';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AuditBatch, AuditCursor } from '../../../ledger/audit/source.ts';
import { AUDIT_RECORD_WORDS } from '../../../ledger/audit-layout.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { booksFile } from '../../books/file/connection.ts';
import { AuditReader } from '../../books/read/audit-reader.ts';
import { type FeedCommit, openFeed } from '../../books/storage/commit-feed.ts';
import { StorageThread } from '../../books/storage/storage-thread.ts';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { someWriteBatches } from '../../core/books/snapshot.conformance.ts';
import { commit } from '../../core/books/under-test.conformance.ts';
import { RecentCommits } from './recent-commits.ts';

const UNIT = 6;
const BEGINNING: AuditCursor = { row: 0n, event: 0 };
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-recent-commits-'));
const books = new AuditReader(booksFile(folder, UNIT));
/** A real storage thread has handed these on. It has left out small ones before the last. */
const commits: FeedCommit[] = [];

beforeAll(async () => {
  const { sender, receiver } = openFeed();
  const thread = new StorageThread({ feed: sender });
  const written = thread.open(UNIT, folder, 'c');
  const maker = new WriteBatchMaker(UNIT, { seed: 21 });
  const writeBatches = [
    ...someWriteBatches(maker),
    maker.next({ accounts: 3 }),
    maker.next({ transfers: 300 }),
  ];
  for (const batch of writeBatches) {
    await commit(written, batch);
    const received = receiveMessageOnPort(receiver.port);
    if (received !== undefined) commits.push(received.message as FeedCommit);
  }
  await thread.close();
});

afterAll(() => {
  books.close();
  rmSync(folder, { recursive: true });
});

function textOf({ records, contents, cursor }: AuditBatch): unknown {
  return [cursor, ...[records, ...contents].map((w) => Buffer.from(bytesOf(w)).toString('hex'))];
}

test('batches are those of the books, whichever commits are missing or late', async () => {
  expect(commits).toHaveLength(4);
  await fc.assert(
    fc.property(
      fc.subarray(commits),
      fc.integer({ min: 50, max: 2_000 }),
      fc.nat(3),
      (some, limit, late) => {
        const released: FeedCommit[] = [];
        const recent = new RecentCommits((one) => released.push(one));
        let cursor = BEGINNING;
        for (let step = 0, count = 1; count > 0; step += 1) {
          if (step === late) for (const one of some) recent.add(one);
          const batch = recent.read(books, cursor, limit) ?? books.read(cursor, limit);
          count = batch.records.length / AUDIT_RECORD_WORDS;
          expect(textOf(batch)).toEqual(textOf(books.read(cursor, Math.max(count, 1))));
          cursor = batch.cursor;
        }
        expect(released.map((one) => some.indexOf(one))).toEqual([...some.keys()]);
      },
    ),
    { numRuns: 20 },
  );
});

test('for cached commits, only the first record is read from the books', () => {
  const recent = new RecentCommits(() => {});
  for (const one of commits.slice(0, 3)) recent.add(one);
  const limits: number[] = [];
  const read = (after: AuditCursor, limit: number) => {
    limits.push(limit);
    return books.read(after, limit);
  };
  let batch = recent.read({ read }, BEGINNING, 100);
  while (batch !== null) batch = recent.read({ read }, batch.cursor, 100);
  expect(limits).toEqual([1, 1, 1]);
});
