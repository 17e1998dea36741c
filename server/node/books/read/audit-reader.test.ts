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

test('timestamps come out exactly, however many digits they have', () => {
  const edges = [2n, 2n ** 31n, 2n ** 32n, 2n ** 53n, 10n ** 18n, 2n ** 62n, 2n ** 63n - 2n];
  const timestamps = edges.flatMap((edge) => [edge - 1n, edge, edge + 1n]);
  const database = new Sqlite(file);
  const row = database.prepare('SELECT row FROM transfer_row').pluck().get();
  database.exec('DELETE FROM transfer_row; DELETE FROM event; DELETE FROM requested_row');
  const insert = database.prepare('INSERT INTO transfer_row VALUES (?, ?)');
  for (const timestamp of timestamps) insert.run(timestamp, row);
  database.close();
  const reader = new AuditReader(file);
  expect(timestamps.map((_, i) => reader.read(BEGINNING, i + 1).cursor.row)).toEqual(timestamps);
  reader.close();
});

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
  expect(() => reader.read(BEGINNING, 1_000)).toThrow(`table ${table}: row`);
  reader.close();
});
