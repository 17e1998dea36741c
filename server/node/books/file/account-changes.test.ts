import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { RuleVersion } from '../../../../ledger/layout.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { concat } from '../../../core/words.ts';
import { CopyReader } from '../copy/reader.ts';
import { CopyWriter } from '../copy/writer.ts';
import { readAccounts } from '../read/image-reader.ts';
import { verifyBooks } from '../verify/verify.ts';
import { WAITING_ACCOUNTS_MIN } from '../write/changed-accounts.ts';
import { BooksWriter } from '../write/writer.ts';
import { GROUP_ACCOUNTS } from './account-changes.ts';
import { CheckedFile } from './checked-file.ts';
import { prepareFile } from './connection.ts';

const UNIT = 2;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-account-changes-'));
afterAll(() => rmSync(folder, { recursive: true }));

const newFile = (): string => join(mkdtempSync(join(folder, 'books-')), 'unit.sqlite');

function booksOf(
  accounts: number,
  ruleVersion: number = RuleVersion.accountChanges,
  random?: () => number,
) {
  const file = newFile();
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT, random);
  onTestFinished(() => writer.close());
  const maker = new FoldMaker(UNIT, { seed: 5, mix: 'plain' });
  const book = (transfers: number, accounts = 0): void => {
    writer.commit({ ...maker.next({ accounts, transfers }), ruleVersion });
  };
  book(0, accounts);
  return { file, writer, maker, book };
}

function reading<T>(file: string, read: (opened: CheckedFile) => T): T {
  const opened = new CheckedFile(file);
  try {
    return read(opened);
  } finally {
    opened.database.close();
  }
}

const all = (file: string, sql: string): unknown[] =>
  reading(file, ({ database }) => database.prepare(sql).raw().safeIntegers().all());
const waitingIn = (file: string): number[] =>
  all(file, 'SELECT changes FROM account_group ORDER BY number').map(Number);
const loaded = (file: string): Uint32Array =>
  reading(file, (opened) => concat([...readAccounts(opened, () => {})]));

function expectSound(file: string, maker: FoldMaker): void {
  expect(Buffer.from(loaded(file).buffer).equals(Buffer.from(maker.accountRows().buffer))).toBe(
    true,
  );
  expect(verifyBooks(file, () => {}).difference).toBe(null);
}

test('accounts read as without the table, while changes wait and after they were taken in', () => {
  const { file, maker, book } = booksOf(1_100);
  const older = booksOf(1_100, RuleVersion.accountChanges - 1);
  const waiting: number[] = [];
  for (const transfers of [90, 90, 90, 90, 90, 400, 1]) {
    book(transfers, 3);
    older.book(transfers, 3);
    waiting.push(waitingIn(file)[0] ?? 0);
    expectSound(file, maker);
    const view = 'SELECT * FROM account ORDER BY handle';
    expect(all(file, view).join()).toBe(all(older.file, view).join());
  }
  expect(waiting.map((count) => count > 0)).toEqual([true, true, true, false, true, false, true]);
});

test('a writer draws anew each time when it takes changes in, and always before they are overdue', () => {
  const draws = [0, 0.999, 0.5];
  const { file, maker, book } = booksOf(2_000, RuleVersion.accountChanges, () => draws.shift()!);
  const peaks: number[] = [];
  for (let before = 0; peaks.length < 3; ) {
    book(45);
    const waiting = waitingIn(file)[0] ?? 0;
    if (waiting === 0) peaks.push(before);
    before = waiting;
  }
  expect(peaks.map((count) => Math.ceil(count / 200) / 10)).toEqual([0.3, 0.7, 0.5]);
  expectSound(file, maker);
});

test('changes of a few accounts never wait', () => {
  const { file, book } = booksOf(WAITING_ACCOUNTS_MIN - 1);
  book(5);
  expect(waitingIn(file)).toEqual([]);
});

test('each group has its own changes, and a commit takes in one of those that are due', () => {
  const { file, maker, book } = booksOf(GROUP_ACCOUNTS + 4_096);
  for (let i = 0; i < 3; i += 1) book(5_500);
  expect(waitingIn(file)).toHaveLength(2);
  book(5_500);
  expect(all(file, 'SELECT number FROM account_group')).toEqual([[1n]]);
  expectSound(file, maker);
});

test('a commit that fails leaves no change, also the one that brings the table', () => {
  const { file, writer, maker } = booksOf(1_100, RuleVersion.accountChanges - 1);
  for (const transfers of [20, 20]) {
    const fold = { ...maker.next({ transfers }), ruleVersion: RuleVersion.accountChanges };
    const failing = { ...structuredClone(fold), closed: Uint32Array.of(99, 0, 1, 0) };
    expect(() => writer.commit(failing)).toThrow('no such crossing');
    writer.commit(fold);
    expectSound(file, maker);
  }
  expect(waitingIn(file)).toHaveLength(1);
});

test('a copy that begins from own books is not hidden by the changes that waited there', async () => {
  const [source, own] = [booksOf(1_100), booksOf(1_100)];
  for (const { book } of [source, own]) book(60);
  source.book(60);
  const file = newFile();
  const task = { kind: 'build', file, unit: UNIT, clusterId: 'c', own: own.file } as const;
  const copy = await CopyWriter.begin(task);
  const reader = new CopyReader(source.file, copy.has, null);
  for (const chunk of reader.chunks()) copy.add(chunk);
  copy.finish(reader.offer.state);
  expectSound(file, source.maker);
});

describe('damage is named, and the books are not loaded', () => {
  const LAST = '(SELECT max(place) FROM account_change)';
  test.each([
    ['a lost change', 'DELETE FROM account_change WHERE place = 3'],
    ['the loss of the newest one', `DELETE FROM account_change WHERE place = ${LAST}`],
    ['the loss of all', 'DELETE FROM account_change'],
    ['a lost count', 'DELETE FROM account_group'],
    [
      'an older change in the place of a newer one',
      'UPDATE account_change SET row = (SELECT row FROM account_change WHERE place = 0) WHERE place = 1',
    ],
  ])('%s', (_, sql) => {
    const { file, writer, book } = booksOf(1_100);
    book(20);
    writer.close();
    const damaged = newFile();
    copyFileSync(file, damaged);
    const database = new Sqlite(damaged);
    database.exec(sql);
    database.close();
    expect(() => loaded(damaged)).toThrow(/account_change/);
    expect(verifyBooks(damaged, () => {}).difference?.table).toBe('account_change');
  });
});
