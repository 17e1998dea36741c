import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { emptyWriteBatch, WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { commit } from '../../core/books/under-test.conformance.ts';
import { StorageThread } from '../storage/storage-thread.ts';
import { booksFile, openToRead, openToWrite } from './connection.ts';
import { recoverWal } from './leftover-wal.ts';
import { waitForLocks } from './wait-for-locks.ts';

const EARLIER = new Date('2020-01-01');
let folder: string;
let file: string;
let wal: string;

/** These are the books of a process that died: its last commits are in the WAL alone. */
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-wal-'));
  const thread = new StorageThread();
  const books = thread.open(1, folder, 'c');
  await commit(books, new WriteBatchMaker(1).next({ accounts: 3 }));
  file = join(folder, 'left.sqlite');
  wal = `${file}-wal`;
  copyFileSync(booksFile(folder, 1), file);
  copyFileSync(`${booksFile(folder, 1)}-wal`, wal);
  await thread.close();
  utimesSync(wal, EARLIER, EARLIER);
});
afterEach(() => rmSync(folder, { recursive: true }));

function accountsIn(path: string): unknown {
  const database = openToRead(path);
  const count = database.prepare('SELECT count(*) FROM account_row').pluck().get();
  database.close();
  return count;
}

test('the WAL that a dead process left is checkpointed before anything else happens', () => {
  recoverWal(file);
  expect(existsSync(wal)).toBe(false);
  expect(accountsIn(file)).toBe(3);
});

test('nothing is checkpointed before the WAL is rewritten', () => {
  const before = readFileSync(file);
  mkdirSync(`${wal}.tmp`);
  expect(() => recoverWal(file)).toThrow('EISDIR');
  expect(readFileSync(file)).toEqual(before);
  expect(existsSync(wal)).toBe(true);
});

test('while another program reads the books, the WAL is kept and rewritten in place', () => {
  const reader = openToRead(file);
  reader.prepare('SELECT * FROM meta').get();
  const before = readFileSync(wal);
  recoverWal(file);
  expect(readFileSync(wal)).toEqual(before);
  expect(statSync(wal).mtime > EARLIER).toBe(true);
  expect(reader.prepare('SELECT count(*) FROM account_row').pluck().get()).toBe(3);
  reader.close();
});

test('a server waits for another program that writes the books, and logs that', async () => {
  const writer = openToWrite(file);
  writer.exec('BEGIN IMMEDIATE');
  expect(() => recoverWal(file)).toThrow('database is locked');
  const log = vi.fn(() => writer.exec('ROLLBACK'));
  await waitForLocks([file, join(folder, 'none.sqlite')], log);
  expect(log.mock.calls).toEqual([['warn', expect.stringContaining(`locked ${file}`)]]);
  writer.close();
});

test('a lock taken after the wait at startup does not keep the books from being opened', async () => {
  const opened = booksFile(folder, 1);
  const other = openToWrite(opened);
  other.prepare('SELECT * FROM meta').get();
  const thread = new StorageThread();
  await commit(thread.open(1, folder, 'c'), emptyWriteBatch(1, 1, 2));
  await thread.close();
  const takenIn = await waitForLocks([opened], () => {});
  expect(existsSync(`${opened}-wal`)).toBe(true);
  other.exec('BEGIN IMMEDIATE');
  const next = new StorageThread({ recovered: takenIn });
  try {
    expect(next.open(1, folder, 'c').index()).toBe(2);
  } finally {
    await next.close();
    other.close();
  }
});

test('books whose WAL could not be rewritten are not reported as recovered', async () => {
  mkdirSync(`${wal}.tmp`);
  expect(await waitForLocks([file], () => {})).toEqual(new Set());
  rmdirSync(`${wal}.tmp`);
  expect(await waitForLocks([file], () => {})).toEqual(new Set([file]));
});
