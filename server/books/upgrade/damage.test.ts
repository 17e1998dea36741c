import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { convertInPlace } from '../storage/convert-in-place.ts';
import { EXHAUSTIVE, flips, setValue, type Value } from '../testing/flips.ts';
import { newFile } from '../testing/made-books.ts';
import { oldBooks } from '../testing/old-books.ts';
import { verifyBooks } from '../verify/verify.ts';

if (EXHAUSTIVE) vi.setConfig({ testTimeout: 3_600_000 });

const differenceOf = (file: string) => verifyBooks(file, () => {}).difference;

/** The damage shows in the old books. It stops their conversion, or shows afterwards too. */
function expectNotHidden(damaged: string, what: string): void {
  expect(differenceOf(damaged), what).not.toBe(null);
  const file = newFile();
  copyFileSync(damaged, file);
  try {
    Array.from(convertInPlace(file));
  } catch (error) {
    expect(error, what).toBeInstanceOf(BooksCorruption);
    expect(readFileSync(file).equals(readFileSync(damaged)), what).toBe(true);
    return;
  }
  expect(differenceOf(file), what).not.toBe(null);
}

/** Each change is in the file itself at once. */
function open(file: string): Sqlite.Database {
  const database = new Sqlite(file);
  onTestFinished(() => void database.close());
  database.pragma('synchronous = OFF');
  return database;
}

const flush = (database: Sqlite.Database): unknown => database.pragma('wal_checkpoint(TRUNCATE)');

describe('a conversion hides no corruption', () => {
  const CHANGED = 'rowid = (SELECT account FROM account_change)';
  test.each([
    ['13', 'transfer_id', ['id'], 'burnt = 0'],
    ['13', 'transfer_id_run', ['last_id'], 'true'],
    ['13', 'history', ['account', 'timestamp'], 'true'],
    ['14', 'user_data', ['bits', 'value', 'timestamp'], 'true'],
    ['13-changes', 'account_change', ['place'], 'true'],
    ['13-changes', 'account_group', ['number', 'changes'], 'true'],
    ['13-changes', 'account_row', ['rowid'], CHANGED],
  ])('of a bit in the books %s, table %s', (name, table, keys, where) => {
    const file = oldBooks(name);
    const database = open(file);
    const first = database.prepare(`SELECT * FROM ${table} WHERE ${where}`).safeIntegers();
    const row = first.get() as Record<string, Value>;
    let tried = 0;
    for (const column of Object.keys(row)) {
      for (const [bit, flipped] of flips(row[column]!, EXHAUSTIVE ? 0 : 1)) {
        const change = setValue(database, table, keys, row, column, flipped);
        if (change === null) continue;
        flush(database);
        expectNotHidden(file, `bit ${bit} of ${column}`);
        change.undo();
        tried += 1;
      }
    }
    expect(tried).toBeGreaterThan(9);
  });

  const oneOf = (table: string, key: string, where = 'true'): string =>
    `(${key}) = (SELECT ${key} FROM ${table} WHERE ${where})`;
  const FAR = 'timestamp IN (SELECT row_timestamp FROM transfer WHERE leg = 2)';
  const farEntry = oneOf('user_data', 'bits, value, timestamp', FAR);
  test.each([
    ['10', `DELETE FROM transfer_id WHERE ${oneOf('transfer_id', 'id', 'burnt = 0')}`],
    ['10', `DELETE FROM history WHERE ${oneOf('history', 'account, timestamp')}`],
    [
      '10',
      `DELETE FROM user_data WHERE ${oneOf('user_data', 'bits, value, timestamp', `NOT ${FAR}`)}`,
    ],
    ['10', `DELETE FROM user_data WHERE ${farEntry}`],
    ['14', `UPDATE user_data SET value = unhex('7f' || hex(substr(value, 2))) WHERE ${farEntry}`],
    ['10', 'INSERT INTO history SELECT account, timestamp + 1, balances FROM history LIMIT 1'],
    ['10', 'INSERT INTO transfer_id SELECT zeroblob(16), timestamp, 0 FROM transfer_row LIMIT 1'],
    ['10', 'DROP VIEW expiry'],
    ['10', 'DROP VIEW expiry; CREATE VIEW expiry AS SELECT 1'],
    ['10', 'DROP INDEX pending_unresolved'],
    ['13', 'DELETE FROM transfer_id_run WHERE rowid = (SELECT min(rowid) FROM transfer_id_run)'],
    ['13', 'DROP TABLE account_group'],
    ['13-changes', 'DELETE FROM account_change WHERE place = 3'],
    [
      '13-changes',
      'DELETE FROM account_change WHERE place = (SELECT max(place) FROM account_change)',
    ],
    ['13-changes', 'DELETE FROM account_change'],
    ['13-changes', 'DELETE FROM account_group'],
    [
      '13-changes',
      'UPDATE account_change SET row = (SELECT row FROM account_change) WHERE place = 1',
    ],
    ['13-changes', `DELETE FROM account_row WHERE ${CHANGED}`],
    ['16', 'DELETE FROM run_block'],
    ['16', 'DELETE FROM run_list'],
    ['16', 'DROP TABLE kept_row'],
    ['16', 'CREATE TABLE other (x)'],
  ])('in the books %s by %s', (name, sql) => {
    const file = oldBooks(name);
    flush(open(file).exec(sql));
    expectNotHidden(file, sql);
  });

  test('in a page of a table that it empties', () => {
    const file = oldBooks('13');
    const sql = `SELECT pgoffset FROM dbstat WHERE name = 'history' AND pagetype = 'leaf'`;
    const database = new Sqlite(file);
    const page = database.prepare(sql).pluck().get() as number;
    database.close();
    const content = readFileSync(file);
    // This byte counts the page's unused bytes, which no query looks at.
    content[page + 7]! ^= 1;
    writeFileSync(file, content);
    expectNotHidden(file, 'the page');
  });
});
