import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { receiveMessageOnPort } from 'node:worker_threads';
import Sqlite from 'better-sqlite3';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { until } from '../../../proto/testing/clock.ts';
import { emptyWriteBatch, WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { commit } from '../../core/books/under-test.conformance.ts';
import { booksFile, openToWrite } from '../file/connection.ts';
import { FORMAT_VERSION, readMeta, writeMeta } from '../file/schema.ts';
import { verifyBooks } from '../verify/verify.ts';
import { type FeedCommit, openFeed, releaseCommit } from './commit-feed.ts';
import { StorageThread } from './storage-thread.ts';

let folder: string;
let thread: StorageThread;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-thread-'));
  thread = new StorageThread();
});
afterEach(async () => {
  await thread.close();
  rmSync(folder, { recursive: true });
});

describe('open', () => {
  const file = (): string => booksFile(folder, 2);

  async function makeBooks(): Promise<void> {
    thread.open(2, folder, 'c');
    await thread.close();
    thread = new StorageThread();
  }

  test('refuses a file that has a writer, in the same process too', () => {
    thread.open(2, folder, 'c');
    expect(() => thread.open(2, folder, 'c')).toThrow(`${file()} has another writer`);
  });

  test('refuses the books of another cluster, and gives the lock back', async () => {
    await makeBooks();
    const message = `${file()} belongs to cluster c, not to cluster d`;
    expect(() => thread.open(2, folder, 'd')).toThrow(message);
    expect(() => thread.open(2, folder, 'd')).toThrow(message);
    thread.open(2, folder, 'c');
  });

  test('refuses the books of another unit', async () => {
    await makeBooks();
    renameSync(file(), booksFile(folder, 1));
    const message = 'holds the books of unit 2, not of unit 1';
    expect(() => thread.open(1, folder, 'c')).toThrow(message);
  });

  test('refuses books of another format', async () => {
    await makeBooks();
    const database = openToWrite(file());
    writeMeta(database, { ...readMeta(database), formatVersion: FORMAT_VERSION + 1 });
    database.close();
    expect(() => thread.open(2, folder, 'c')).toThrow(
      `${file()} has books of format ${FORMAT_VERSION + 1}, this release reads format ${FORMAT_VERSION}`,
    );
  });

  test('refuses books of an older format by name, although their columns differ', async () => {
    await makeBooks();
    const database = openToWrite(file());
    database.exec(`ALTER TABLE meta DROP COLUMN epoch; UPDATE meta SET format_version = 8`);
    database.close();
    const message = `${file()} has books of format 8, this release reads format ${FORMAT_VERSION}`;
    expect(() => thread.open(2, folder, 'c')).toThrow(message);
    expect(() => verifyBooks(file(), () => {})).toThrow(message);
  });

  test("refuses another program's database, and treats a file that is no database as corrupt", async () => {
    const database = new Sqlite(file());
    database.exec('CREATE TABLE meta_data (x)');
    database.close();
    expect(() => thread.open(2, folder, 'c')).toThrow(`${file()} is a database, but not the books`);
    writeFileSync(file(), 'no database at all, and long enough to be one'.repeat(20));
    const books = thread.open(2, folder, 'c');
    expect(() => books.load()).toThrow(`${file()} can't be opened: `);
    expect([books.corruption, thread.corruptions]).toEqual([
      expect.stringContaining('not a database'),
      1,
    ]);
    books.close();
    await books.closed;
    rmSync(`${file()}.lock`);
    mkdirSync(`${file()}.lock`);
    expect(() => thread.open(2, folder, 'c')).toThrow(`${file()} can't be opened: `);
  });
});

test('commits in progress are counted until they are done', async () => {
  const [one, two] = [thread.open(1, folder, 'c'), thread.open(2, folder, 'c')];
  const batch = new WriteBatchMaker(1).next({ accounts: 3 });
  const bytes = batch.accounts.byteLength + batch.events.byteLength;
  const all = [commit(one, batch), commit(two, emptyWriteBatch(2, 0, 1))];
  expect(thread).toMatchObject({ pendingBatches: 2, pendingBytes: bytes });
  await Promise.all(all);
  expect(thread).toMatchObject({ pendingBatches: 0, pendingBytes: 0 });
});

test('close waits for commits in progress, checkpoints the WAL, and ends the thread', async () => {
  const books = thread.open(1, folder, 'c');
  let error: Error | null | undefined;
  books.commit(new WriteBatchMaker(1).next({ accounts: 5_000, transfers: 20_000 }), (answer) => {
    error = answer;
  });
  await thread.close();
  expect(error).toBe(null);
  expect(existsSync(`${booksFile(folder, 1)}-wal`)).toBe(false);
  expect(() => thread.open(1, folder, 'c')).toThrow('the storage thread is closed');
  expect(() => books.commit(emptyWriteBatch(1, 1, 2), () => {})).toThrow('closed');
});

test('a unit whose commit failed leaves the others alone', async () => {
  const [one, two] = [thread.open(1, folder, 'c'), thread.open(2, folder, 'c')];
  const text = `${booksFile(folder, 1)}: the books can't be written: the fold of entries 6..9`;
  await expect(commit(one, emptyWriteBatch(1, 5, 9))).rejects.toThrow(text);
  await expect(commit(one, emptyWriteBatch(1, 0, 1))).rejects.toThrow(text);
  await commit(two, emptyWriteBatch(2, 0, 1));
});

test('the books are opened so that commits are whole, and synced by our own checkpoints', () => {
  const database = openToWrite(join(folder, 'any.sqlite'));
  // The value 1 is NORMAL. The log keeps entries until the books durably have them, which relies on
  // this mode.
  expect(database.pragma('synchronous', { simple: true })).toBe(1);
  expect(database.pragma('journal_mode', { simple: true })).toBe('wal');
  expect(database.pragma('wal_autocheckpoint', { simple: true })).toBe(0);
  database.close();
});

describe('another program that locks the books', () => {
  let holder: ChildProcess;
  afterEach(() => void holder.kill());

  /**
   * Holds a lock as a `sqlite3` shell does in which nobody ends a transaction. Resolves once the
   * lock is held.
   */
  async function lock(file: string, begin: string): Promise<void> {
    const code = `
      import Sqlite from 'better-sqlite3';
      const database = new Sqlite(process.argv[1]);
      database.exec(process.argv[2]);
      process.stdin.resume().on('end', () => database.close());
      console.log('held');`;
    holder = spawn(process.execPath, ['--input-type=module', '-e', code, file, begin], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await once(holder.stdout!, 'data');
  }

  test.each(['BEGIN IMMEDIATE', 'BEGIN EXCLUSIVE'])(
    'by %s is waited for, with a warning in the log, and delays no other unit',
    async (begin) => {
      const log = vi.fn();
      const told = new StorageThread({ log });
      try {
        const [one, two] = [told.open(1, folder, 'c'), told.open(2, folder, 'c')];
        await lock(one.file, begin);
        let isDone = false;
        const waiting = commit(one, emptyWriteBatch(1, 0, 1)).then(() => {
          isDone = true;
        });
        await commit(two, emptyWriteBatch(2, 0, 1));
        await until(() => one.isLocked);
        expect([isDone, two.isLocked, one.index()]).toEqual([false, false, 0]);
        const text = `another program has locked ${one.file}, so the books of unit 1 wait`;
        expect(log.mock.calls).toEqual([['warn', expect.stringContaining(text), { unit: 1 }]]);
        holder.stdin!.end();
        await waiting;
        await until(() => !one.isLocked);
        await commit(one, emptyWriteBatch(1, 1, 2));
        expect(log).toHaveBeenLastCalledWith(
          'info',
          'the books of unit 1 are being written again',
          { unit: 1 },
        );
      } finally {
        await told.close();
      }
    },
  );

  test('does not keep the thread from exiting', async () => {
    const books = thread.open(1, folder, 'c');
    await lock(books.file, 'BEGIN IMMEDIATE');
    const done = vi.fn();
    books.commit(emptyWriteBatch(1, 0, 1), done);
    await thread.close();
    expect(done).not.toHaveBeenCalled();
    expect(thread.pendingBatches).toBe(0);
  });
});

describe('a storage thread that dies', () => {
  const deaths = [
    ['by an exception', "throw new Error('out of order')", 'died: out of order'],
    ['by an exit', 'process.exit(3)', 'died: exit code 3'],
  ] as const;
  test.each(deaths)('%s fails what is under way and what comes after', async (_, act, text) => {
    const script = `import { parentPort } from 'node:worker_threads';
      parentPort.on('message', (message) => { if (message.kind === 'commit') { ${act}; } });`;
    const dying = new StorageThread({
      script: new URL(`data:text/javascript,${encodeURIComponent(script)}`),
    });
    const books = dying.open(1, folder, 'c');
    await expect(commit(books, emptyWriteBatch(1, 0, 1))).rejects.toThrow(text);
    expect(dying).toMatchObject({ pendingBatches: 0, pendingBytes: 0 });
    await expect(commit(books, emptyWriteBatch(1, 0, 1))).rejects.toThrow(text);
    await dying.close();
  });
});

describe('the shared memory of committed rows', () => {
  async function committedRoom() {
    const books = thread.open(1, folder, 'c');
    const batch = new WriteBatchMaker(1, { mix: 'plain' }).next({ accounts: 2, transfers: 1_000 });
    const transfers = books.allocateRows(batch.transfers.length);
    transfers.set(batch.transfers);
    await commit(books, { ...batch, transfers });
    return { isNextRoom: () => books.allocateRows(transfers.length).buffer === transfers.buffer };
  }

  test('is used again at once if there is no audit log', async () => {
    expect((await committedRoom()).isNextRoom()).toBe(true);
  });

  test('is not used again before the audit log has released it', async () => {
    const { sender, receiver } = openFeed();
    await thread.close();
    thread = new StorageThread({ feed: sender });
    const { isNextRoom } = await committedRoom();
    expect(isNextRoom()).toBe(false);
    releaseCommit(receiver, receiveMessageOnPort(receiver.port)!.message as FeedCommit);
    expect(isNextRoom()).toBe(true);
  });
});
