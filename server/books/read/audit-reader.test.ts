import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { AUDIT_RECORD_WORDS } from '../../../ledger/audit-layout.ts';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { BooksWriter } from '../write/writer.ts';
import { AuditReader } from './audit-reader.ts';
import { StoredRows } from './stored-rows.ts';

const UNIT = 2;
const ROW_BYTES = 4 * AUDIT_RECORD_WORDS;
const BEGINNING = { row: 0n, event: 0 };

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-audit-reader-'));
  file = booksFile(folder, UNIT);
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  writer.commit(
    new WriteBatchMaker(UNIT, { seed: 9 }).next({ accounts: 5, transfers: 200, failedIds: 2 }),
  );
  writer.close();
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ['transfer_row', "substr(row, 1, 20) || x'07' || substr(row, 22)", ''],
  ['transfer_row', 'substr(row, 2)', ''],
  ['requested_row', "x'ffffffff' || substr(amount, 5)", ''],
  ['event', "substr(row, 1, 20) || x'07' || substr(row, 22)", ''],
  ['event', null, 'WHERE sequence = 2'],
])('a corrupt or lost row of %s is reported, and stops the read', (table, spoilt, where) => {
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

test.each([
  [300, 10],
  [2, 3_000],
])('%i seals of %i transfers each cost about one pass over the books', (seals, transfers) => {
  const path = booksFile(folder, UNIT + 1);
  prepareFile(path, UNIT + 1, 'c');
  const [writer, maker] = [new BooksWriter(path, UNIT + 1), new WriteBatchMaker(UNIT + 1)];
  for (let i = 0; i < seals; i += 1)
    writer.commit(maker.next({ accounts: i === 0 ? 5 : 0, transfers }));
  writer.close();
  const rows = vi.spyOn(StoredRows.prototype, 'within');
  const queries = vi.spyOn(CheckedFile.prototype, 'reading');
  onTestFinished(() => void vi.restoreAllMocks());
  const reader = new AuditReader(path);
  let batches = 0;
  let records = 0;
  for (let batch = reader.read(BEGINNING, 1_000); batch.records.length > 0; batches += 1) {
    records += batch.records.length / AUDIT_RECORD_WORDS;
    batch = reader.read(batch.cursor, 1_000);
  }
  reader.close();
  const bytesOf = (results: readonly { value: unknown }[]): number =>
    results.reduce((sum, { value }) => sum + (ArrayBuffer.isView(value) ? value.byteLength : 0), 0);
  expect(records).toBe(5 + seals * (transfers + 1));
  expect(bytesOf(rows.mock.results)).toBeLessThanOrEqual(1.01 * seals * transfers * ROW_BYTES);
  // Only the query of events gives bytes. It may look a few rows ahead.
  expect(bytesOf(queries.mock.results)).toBeLessThan(batches * 20 * ROW_BYTES);
});
