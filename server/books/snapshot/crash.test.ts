import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import type { BooksState } from '../../core/books/snapshot.ts';
import { booksFile } from '../file/connection.ts';
import type { SqliteBooks } from '../storage/sqlite-books.ts';
import { StorageThread } from '../storage/storage-thread.ts';
import { copyBooks } from '../testing/copy-books.ts';
import { CLUSTER, PART_ROWS, UNIT } from '../testing/copying-child.ts';
import { verifyBooks } from '../verify/verify.ts';

const TRANSFERS = 12_000;

let folder: string;
let threads: StorageThread[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-copy-crash-'));
  threads = [];
});
afterEach(async () => {
  await Promise.all(threads.map((thread) => thread.close()));
  rmSync(folder, { recursive: true });
});

function open(name: string, clusterId = CLUSTER): SqliteBooks {
  const thread = new StorageThread();
  threads.push(thread);
  return thread.open(UNIT, join(folder, name), clusterId);
}

async function close(): Promise<void> {
  await Promise.all(threads.splice(0).map((thread) => thread.close()));
}

function fill(books: SqliteBooks): Promise<void> {
  const batch = new WriteBatchMaker(UNIT, { randomIds: true }).next({
    accounts: 200,
    transfers: TRANSFERS,
    failedIds: 20,
  });
  return new Promise((resolve, reject) => {
    books.commit(batch, (error) => (error === null ? resolve() : reject(error)));
  });
}

function openBuild(books: SqliteBooks): Promise<BooksState | null> {
  return new Promise((resolve, reject) =>
    books.build('own').open((error, has) => (error === null ? resolve(has) : reject(error))),
  );
}

/**
 * Kills the copying process once it has reported this many parts, and gives the number of parts
 * that it had reported by its end.
 */
async function copyUntilKilled(parts: number): Promise<number> {
  const script = join(import.meta.dirname, '../testing/copying-child.ts');
  const args = [script, join(folder, 'source'), join(folder, 'target')];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let kept = 0;
  child.stdout.on('data', (data) => {
    kept += String(data).split('kept').length - 1;
    if (kept >= parts) child.kill('SIGKILL');
  });
  await once(child, 'close');
  return kept;
}

test('kill -9 during a snapshot keeps every committed part, and the resumed snapshot is intact', async () => {
  await fill(open('source'));
  await close();
  let rows = 0;
  for (const parts of [1, 3]) {
    rows += PART_ROWS * (await copyUntilKilled(parts));
    const has = await openBuild(open('target'));
    // A part may be durable before the process could report it.
    expect([rows, rows + PART_ROWS]).toContain(has!.transferCount);
    rows = has!.transferCount;
    await close();
  }
  expect(rows).toBeLessThan(TRANSFERS);
  await copyBooks(open('source'), open('target'), PART_ROWS, () => {});
  await close();
  const file = booksFile(join(folder, 'target'), UNIT);
  expect(verifyBooks(file, () => {})).toMatchObject({ rows: TRANSFERS, difference: null });
});

test('a partial snapshot from another cluster is refused', async () => {
  for (const clusterId of ['another', CLUSTER]) await openBuild(open(clusterId, clusterId));
  await close();
  const half = `unit-${UNIT}.generation-01.sqlite`;
  renameSync(join(folder, 'another', half), join(folder, CLUSTER, half));
  await expect(openBuild(open(CLUSTER))).rejects.toMatchObject({ code: 'books_foreign' });
});
