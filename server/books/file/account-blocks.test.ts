import { describe, expect, test } from 'vitest';
import { applyBalances, BALANCE_ROW_WORDS, BalanceRowWord } from '../../../ledger/balance-row.ts';
import { ACCOUNT_ROW_WORDS } from '../../../ledger/layout.ts';
import { emptyWriteBatch } from '../../core/books/books.fixture.ts';
import { Noise } from '../../core/books/random.fixture.ts';
import { accountsIn, MadeBooks, rowsIn, UNIT } from '../testing/made-books.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BalanceBlocks } from '../write/balance-blocks.ts';
import { BooksWriter } from '../write/writer.ts';
import { readSpan } from './account-blocks.ts';
import { openToWrite } from './connection.ts';

const VIEW = 'SELECT * FROM account ORDER BY handle';

function spanOf({ file }: MadeBooks): { first: number; entries: number; blocks: number } {
  const database = openToWrite(file);
  const { first, next } = readSpan(database);
  database.close();
  const blocks = Number(rowsIn(file, 'SELECT count(*) FROM account_block')[0]);
  return { first, entries: next - first, blocks };
}

/** Makes BALANCE rows that no transfers would give: balances of every width, and closed accounts. */
function anyBalances(noise: Noise, handles: readonly number[], wordsMax: number): Uint32Array {
  const rows = new Uint32Array(handles.length * BALANCE_ROW_WORDS);
  for (const [i, handle] of handles.entries()) {
    const at = i * BALANCE_ROW_WORDS;
    rows.set([handle, noise.next(), noise.next(), noise.next()], at);
    for (let column = 0; column < 4; column += 1) {
      const to = at + BalanceRowWord.balances + column * 4;
      for (let left = noise.below(wordsMax + 1); left > 0; left -= 1) {
        rows[to + left - 1] = noise.below(4) === 0 ? 0 : noise.next();
      }
    }
  }
  return rows;
}

function applyAll(balances: Uint32Array, accounts: Uint32Array): void {
  for (let at = 0; at < balances.length; at += BALANCE_ROW_WORDS) {
    applyBalances(balances, at, accounts, balances[at]! * ACCOUNT_ROW_WORDS);
  }
}

const same = (a: Uint32Array, b: Uint32Array): boolean =>
  Buffer.from(a.buffer).equals(Buffer.from(b.buffer));

test('balances of every width and the flag closed read as they were written, in the view too', () => {
  const [books, plain] = [new MadeBooks(300), new MadeBooks(0)];
  const expected = books.maker.accountRows();
  const noise = new Noise(8);
  for (const [i, wordsMax] of [4, 0, 1, 2, 3].entries()) {
    const handles = [...Array(300).keys()].filter(() => noise.below(5) >= i);
    const balances = anyBalances(noise, handles, wordsMax);
    applyAll(balances, expected);
    books.writer.commit({ ...emptyWriteBatch(UNIT, i + 1, i + 2), balances });
    expect(same(accountsIn(books.file), expected)).toBe(true);
  }
  // These books have the same balances in account_row.
  plain.writer.commit({ ...emptyWriteBatch(UNIT, 1, 2), accounts: expected });
  expect(rowsIn(books.file, VIEW).join('\n')).toBe(rowsIn(plain.file, VIEW).join('\n'));
});

test('old blocks are dropped, and accounts that have not changed since keep their balances', () => {
  const accounts = 1_500;
  const books = new MadeBooks(accounts);
  const expected = books.maker.accountRows();
  const noise = new Noise(3);
  for (let i = 0; i < 90; i += 1) {
    // All accounts change once, and from then on only the first 200.
    const handles = [...Array(i === 0 ? accounts : 200).keys()].filter(
      () => i === 0 || noise.below(4) > 0,
    );
    const balances = anyBalances(noise, handles, 1);
    applyAll(balances, expected);
    if (i % 40 === 39) books.reopen();
    books.writer.commit({ ...emptyWriteBatch(UNIT, i + 1, i + 2), balances });
    if (i % 6 !== 5) continue;
    expect(same(accountsIn(books.file), expected)).toBe(true);
    expect(spanOf(books).entries).toBeLessThan(2.5 * accounts);
  }
  expect(spanOf(books).first).toBeGreaterThan(8 * accounts);
});

test('after startup no block is dropped until all are counted, which takes several commits', () => {
  const books = new MadeBooks(1_000);
  const expected = books.maker.accountRows();
  const noise = new Noise(4);
  const database = openToWrite(books.file);
  const put = (blocks: BalanceBlocks, handles: number[]): number => {
    const balances = anyBalances(noise, handles, 1);
    applyAll(balances, expected);
    database.transaction(() => blocks.put(balances, 1_000))();
    expect(same(accountsIn(books.file), expected)).toBe(true);
    return spanOf(books).first;
  };
  const before = new BalanceBlocks(database);
  for (let i = 0; i < 2; i += 1) put(before, [...Array(1_000).keys()]);
  const after = new BalanceBlocks(database, 500);
  const firsts = [1, 2, 3, 4, 5, 6].map((handle) => put(after, [handle]));
  database.close();
  expect(firsts.slice(0, 3)).toEqual([0, 0, 0]);
  expect(firsts.at(-1)).toBeGreaterThan(0);
});

test('a table that needs several read batches is read whole, and a gap at their border is detected', () => {
  const books = new MadeBooks(1_000);
  const expected = books.maker.accountRows();
  const database = openToWrite(books.file);
  // The table is as long as one of many more accounts, and only its oldest entries name most.
  const blocks = new BalanceBlocks(database);
  const many = new Uint32Array(250_000 * BALANCE_ROW_WORDS);
  for (const balances of [anyBalances(new Noise(2), [...Array(1_000).keys()], 1), many]) {
    applyAll(balances, expected);
    database.transaction(() => blocks.put(balances, 1_000_000))();
  }
  database.close();
  expect(same(accountsIn(books.file), expected)).toBe(true);
  const border = '(SELECT max(place) FROM account_block WHERE place < 51000)';
  const damaged = books.damagedBy(`DELETE FROM account_block WHERE place = ${border}`);
  expect(() => accountsIn(damaged)).toThrow('are missing');
});

test('small commits fill up the newest block', () => {
  const books = new MadeBooks(200);
  for (let i = 0; i < 60; i += 1) books.book(1);
  expect(spanOf(books)).toEqual({ first: 0, entries: 120, blocks: 2 });
  books.expectSound();
});

test('a commit that fails changes nothing', () => {
  const books = new MadeBooks(300);
  for (let i = 0; i < 8; i += 1) {
    const batch = books.maker.next({ transfers: 100 });
    const failing = { ...structuredClone(batch), closed: Uint32Array.of(99, 0, 1, 0) };
    expect(() => books.writer.commit(failing)).toThrow('no such crossing');
    books.writer.commit(batch);
  }
  expect(spanOf(books).first).toBeGreaterThan(0);
  books.expectSound();
});

test("a snapshot built on the replica's own file is not overridden by its old blocks, and takes commits", async () => {
  const [source, own] = [new MadeBooks(100), new MadeBooks(100)];
  for (const books of [source, own]) books.book(60);
  source.book(60);
  const file = await source.copyOver(own.file);
  source.expectSound(file);
  const writer = new BooksWriter(file, UNIT);
  for (let i = 0; i < 5; i += 1) writer.commit(source.maker.next({ transfers: 60 }));
  writer.close();
  source.expectSound(file);
});

describe('corruption is reported, and the books are not loaded', () => {
  const [FIRST, LAST] = ['min', 'max'].map((end) => `(SELECT ${end}(place) FROM account_block)`);
  const SECOND = `(SELECT min(place) FROM account_block WHERE place > ${FIRST})`;
  const OLDEST = `(SELECT block FROM account_block WHERE place = ${FIRST})`;
  test.each([
    ['a lost block', `DELETE FROM account_block WHERE place = ${SECOND}`, 'missing'],
    ['a doubled block', `INSERT INTO account_block SELECT ${LAST} + 1, ${OLDEST}`, 'CRC'],
    [
      'an older block in the place of a newer one',
      `UPDATE account_block SET block = ${OLDEST} WHERE place = ${SECOND}`,
      'CRC',
    ],
    ['a cut block', `UPDATE account_block SET block = substr(block, 25)`, 'CRC'],
    ['an empty block', `UPDATE account_block SET block = x'' WHERE place = ${LAST}`, 'CRC'],
  ])('%s', (_, sql, text) => {
    const books = new MadeBooks(300);
    for (let i = 0; i < 2; i += 1) books.book(200);
    const damaged = books.damagedBy(sql);
    expect(() => accountsIn(damaged)).toThrow(text);
    expect(verifyBooks(damaged, () => {}).difference).toMatchObject({
      table: 'account_block',
      found: expect.stringContaining(text),
    });
  });

  test.each([
    ['the oldest', `place = ${FIRST}`],
    ['the newest', `place = ${LAST}`],
    ['all', 'TRUE'],
  ])('the loss of %s', (_, lost) => {
    const books = new MadeBooks(300);
    for (let i = 0; i < 2; i += 1) books.book(200);
    openToWrite(books.file).exec(`DELETE FROM account_block WHERE ${lost}`).close();
    expect(() => accountsIn(books.file)).toThrow(/account_block: row \d+ is missing/);
    expect(verifyBooks(books.file, () => {}).difference).toMatchObject({ table: 'account_block' });
  });

  test('a lost account that has an entry', () => {
    const books = new MadeBooks(5);
    books.book(50);
    const damaged = books.damagedBy('DELETE FROM account_row WHERE rowid = 5');
    expect(() => accountsIn(damaged)).toThrow('names row 5, which account_row lacks');
  });
});
