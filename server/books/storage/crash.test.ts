import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { FAILED_ID_ROW_WORDS, TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { accountsOf, idsOf, transferIdsOf } from '../../core/books/books.conformance.ts';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { booksFile, openToRead } from '../file/connection.ts';
import { readList } from '../runs/list.ts';
import { WRITE_SIZES } from '../runs/sizes.ts';
import { CLUSTER, nextWriteBatch, UNIT } from '../testing/committing-child.ts';
import { verifyBooks } from '../verify/verify.ts';
import type { SqliteBooks } from './sqlite-books.ts';
import { StorageThread } from './storage-thread.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-crash-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Starts the process that commits. `index()` is the last index that it has reported as done. */
function start(
  last: number,
  dieIn = 0,
): {
  child: ChildProcess;
  index: () => number;
  exited: Promise<unknown>;
} {
  const script = join(import.meta.dirname, '../testing/committing-child.ts');
  const child = spawn(process.execPath, [script, folder, String(last), String(dieIn)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout?.on('data', (data) => {
    output += data;
  });
  const exited = once(child, 'close');
  return { child, exited, index: () => Number(output.trimEnd().split('\n').at(-1)) };
}

test('kill -9 between and inside commits leaves whole commits, and every one that was done', async () => {
  let before = 0;
  for (const waitMs of [0, 4, 9, 15]) {
    const { child, index, exited } = start(10_000);
    while (index() <= before + 1 && child.exitCode === null) await sleep(1);
    await sleep(waitMs);
    child.kill('SIGKILL');
    await exited;
    const done = index();
    expect(done).toBeGreaterThan(before);

    const thread = new StorageThread();
    const books = thread.open(UNIT, folder, CLUSTER);
    const stands = books.index();
    // A commit may be durable before the process could report it.
    expect([done, done + 1]).toContain(stands);
    assertWhole(books, stands);
    await thread.close();
    before = stands;
  }
});

test('kill -9 in the middle of a merge loses no entry, and the merge goes on afterwards', async () => {
  const file = booksFile(folder, UNIT);
  const isMerging = (): boolean => {
    const database = openToRead(file);
    const { runs } = readList(database);
    database.close();
    return runs.transfer_id!.some((run) => run.inputs.length > 0);
  };
  // The eighth commit begins a merge that takes three, and the process dies within the ninth.
  const killed = start(10_000, WRITE_SIZES.mergedRuns + 1);
  await killed.exited;
  expect([killed.child.signalCode, killed.index(), isMerging()]).toEqual([
    'SIGKILL',
    WRITE_SIZES.mergedRuns,
    true,
  ]);
  expect(verifyBooks(file, () => {}).difference).toBe(null);
  await start(WRITE_SIZES.mergedRuns + 3).exited;
  expect(isMerging()).toBe(false);
  expect(verifyBooks(file, () => {}).difference).toBe(null);
});

function assertWhole(books: SqliteBooks, index: number): void {
  const maker = new WriteBatchMaker(UNIT, { randomIds: true });
  let transferCount = 0;
  for (let at = 1; at <= index; at++) {
    const batch = nextWriteBatch(maker, at);
    transferCount += batch.transfers.length / TRANSFER_ROW_WORDS;
    if (at < index - 1) continue;
    const found = books.lookUp(transferIdsOf(batch.transfers));
    expect(found.every((row) => row instanceof Uint32Array)).toBe(true);
    const burnt = books.lookUp(idsOf(batch.failedIds, FAILED_ID_ROW_WORDS));
    expect(burnt.every((answer) => answer === 'burnt')).toBe(true);
  }
  const image = books.load();
  expect(image).toMatchObject({ index, transferCount });
  expect(accountsOf(image)).toEqual(maker.accountRows());
  const next = nextWriteBatch(maker, index + 1);
  const found = books.lookUp(transferIdsOf(next.transfers));
  expect(found.every((row) => row === null)).toBe(true);
}

test('a process whose storage thread was closed exits by itself, and leaves one file with all commits', async () => {
  const { child, exited } = start(2);
  await exited;
  expect(child.exitCode).toBe(0);
  rmSync(join(folder, `unit-${UNIT}.sqlite-wal`), { force: true });
  const thread = new StorageThread();
  assertWhole(thread.open(UNIT, folder, CLUSTER), 2);
  await thread.close();
});

test('a second process is refused while the first may write, and let in after its death', async () => {
  const { child, index, exited } = start(10_000);
  while (!(index() > 0)) await sleep(1);
  const thread = new StorageThread();
  expect(() => thread.open(UNIT, folder, CLUSTER)).toThrow('has another writer');
  child.kill('SIGKILL');
  await exited;
  expect(thread.open(UNIT, folder, CLUSTER).index()).toBeGreaterThan(0);
  await thread.close();
});
