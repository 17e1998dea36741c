import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { BooksWriter } from '../write/writer.ts';
import { AuditReader } from './audit-reader.ts';

const UNIT = 2;
const BEGINNING = { row: 0n, event: 0 };

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-audit-reader-'));
  file = booksFile(folder, UNIT);
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  writer.commit(new FoldMaker(UNIT, { seed: 9 }).next({ accounts: 5, transfers: 200, burnt: 2 }));
  writer.close();
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ['transfer_row', "substr(row, 1, 20) || x'07' || substr(row, 22)", ''],
  ['transfer_row', 'substr(row, 2)', ''],
  ['requested_row', "x'ffffffff' || substr(amount, 5)", ''],
  ['event', "substr(row, 1, 20) || x'07' || substr(row, 22)", ''],
  ['event', null, 'WHERE sequence = 2'],
])('a damaged or lost row of %s is named, and not read on', (table, spoilt, where) => {
  const database = new Sqlite(file);
  const column = table === 'requested_row' ? 'amount' : 'row';
  const { changes } = database
    .prepare(
      spoilt === null
        ? `DELETE FROM ${table} ${where}`
        : `UPDATE ${table} SET ${column} = CAST(${spoilt} AS BLOB)`,
    )
    .run();
  expect(changes).toBeGreaterThan(0);
  database.close();
  const reader = new AuditReader(file);
  expect(() => reader.read(BEGINNING, 1_000)).toThrow(new RegExp(`table ${table}: .*row \\d`));
  reader.close();
});
