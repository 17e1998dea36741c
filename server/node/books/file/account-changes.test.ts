import { copyFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { RuleVersion } from '../../../../ledger/layout.ts';
import { accountsIn, MadeBooks, rowsIn } from '../testing/made-books.ts';
import { letChangesWait } from '../testing/waiting-changes.ts';
import { verifyBooks } from '../verify/verify.ts';
import { GROUP_ACCOUNTS } from './account-changes.ts';

const VIEW = 'SELECT * FROM account ORDER BY handle';

function booksWithChanges(): MadeBooks {
  const books = new MadeBooks(40, RuleVersion.accountChanges);
  books.book(60);
  letChangesWait(books.file, books.maker.accountRows(), [3, 9, 4, 30]);
  return books;
}

const waitingIn = ({ file }: MadeBooks): number[] =>
  rowsIn(file, 'SELECT number FROM account_group ORDER BY number').map(Number);

test.each([RuleVersion.accountChanges, RuleVersion.appendOnlyBooks])(
  'accounts read as without the table, while changes wait and after a commit with rules %i',
  (ruleVersion) => {
    const books = booksWithChanges();
    const older = new MadeBooks(40, RuleVersion.accountChanges - 1);
    older.book(60);
    books.ruleVersion = ruleVersion;
    for (const waiting of [[0], []]) {
      expect(waitingIn(books)).toEqual(waiting);
      books.expectSound();
      expect(rowsIn(books.file, VIEW)).toEqual(rowsIn(older.file, VIEW));
      for (const each of [books, older]) each.book(9, 2);
    }
  },
);

test('a commit takes in one group, and the changes of the others hide nothing meanwhile', () => {
  const books = new MadeBooks(GROUP_ACCOUNTS + 2_000, RuleVersion.rowBlocks);
  const second = Array.from({ length: 500 }, (_, i) => GROUP_ACCOUNTS + i);
  letChangesWait(books.file, books.maker.accountRows(), second);
  const expected = (): Buffer => Buffer.from(books.maker.accountRows().buffer);
  for (const ruleVersion of [RuleVersion.rowBlocks, RuleVersion.appendOnlyBooks]) {
    letChangesWait(books.file, books.maker.accountRows(), [5]);
    books.ruleVersion = ruleVersion;
    books.book(1_500);
    expect(waitingIn(books)).toEqual([1]);
    expect(Buffer.from(accountsIn(books.file).buffer).equals(expected())).toBe(true);
  }
  books.book(1);
  expect(waitingIn(books)).toEqual([]);
  expect(Buffer.from(accountsIn(books.file).buffer).equals(expected())).toBe(true);
});

test('a damaged row of older books is not given a new checksum', () => {
  const books = new MadeBooks(3, RuleVersion.rowBlocks);
  const damage = 'UPDATE account_row SET row = zeroblob(144)';
  copyFileSync(books.damagedBy(damage), books.file);
  books.reopen();
  expect(() => books.book(5)).toThrow('is lost, or fails its CRC-32');
});

test('a copy that begins from own books is not hidden by the changes that waited there', async () => {
  const [source, own] = [booksWithChanges(), booksWithChanges()];
  source.book(60);
  source.expectSound(await source.copyOver(own.file));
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
    const damaged = booksWithChanges().damagedBy(sql);
    expect(() => accountsIn(damaged)).toThrow(/account_change/);
    expect(verifyBooks(damaged, () => {}).difference?.table).toBe('account_change');
  });
});
