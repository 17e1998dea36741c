import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { madeNote } from '../../core/books/notes.fixture.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { EXHAUSTIVE, flips, setValue, type Value } from '../testing/flips.ts';
import { BooksWriter } from '../write/writer.ts';
import { verifyFile } from './verify.ts';

// These tests flip single bits in any column of any row, and expect each one to be named. They do
// so through SQL, so that SQLite itself finds nothing wrong. With EVENKEEL_EXHAUSTIVE every bit of
// a short row of each table is tried, and otherwise some.

const UNIT = 2;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-flips-'));
const file = booksFile(folder, UNIT);
let database: Database;
let checked: CheckedFile;
beforeAll(() => {
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  const maker = new WriteBatchMaker(UNIT, { seed: 6 });
  writer.commit(maker.next({ accounts: 6, transfers: 40, failedIds: 2 }));
  for (const transfers of [30, 8]) writer.commit(maker.next({ transfers }));
  writer.commit(
    maker.next({ notes: [madeNote(1, 7n, 'INV-1', 'rent'), madeNote(2, 8n, '', 'tax')] }),
  );
  writer.close();
  database = new Sqlite(file);
  database.pragma('journal_mode = MEMORY');
  database.pragma('synchronous = OFF');
  checked = new CheckedFile(file);
});
if (EXHAUSTIVE) vi.setConfig({ testTimeout: 3_600_000 });
afterAll(() => {
  checked.database.close();
  database.close();
  rmSync(folder, { recursive: true });
});

/** Maps each table to the columns that identify a row. */
const KEYS: Record<string, readonly string[]> = {
  meta: ['id'],
  account_row: ['rowid'],
  account_block: ['place'],
  transfer_row: ['timestamp'],
  transfer_id: ['id'],
  run_list: ['transfer_count'],
  run_segment: ['run', 'last_key'],
  run_block: ['place'],
  pending_row: ['timestamp'],
  requested_row: ['timestamp'],
  opened: ['far_unit', 'sequence'],
  decision: ['home_unit', 'sequence'],
  channel: ['other_unit'],
  seal: ['epoch', 'part'],
  event: ['sequence'],
  note_row: ['sequence'],
};
/**
 * notes.test.ts, blocking-rows.test.ts and write/prune.test.ts damage the tables that these books
 * don't fill. The last has only the log index of the newest erasure, which nothing can be compared with.
 */
const NOT_HERE = [
  'note_part',
  'note_reference',
  'blocking_row',
  'base_part',
  'kept_row',
  'archive',
  'note_erasure',
  'checksum_node',
];
const ROWS_MAX = EXHAUSTIVE ? 5 : 2;

test('all tables are tried', () => {
  const sql = `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'`;
  const tables = database.prepare(sql).pluck().all() as string[];
  expect(new Set(tables)).toEqual(new Set([...Object.keys(KEYS), ...NOT_HERE]));
  for (const table of Object.keys(KEYS)) {
    expect(database.prepare(`SELECT count(*) FROM ${table}`).pluck().get()).toBeGreaterThan(0);
  }
});

describe.each(Object.entries(KEYS))('a flipped bit in %s', (table, keys) => {
  const columns = (): string[] => {
    const all = database.prepare(`SELECT name FROM pragma_table_info(?)`).pluck().all(table);
    return all as string[];
  };

  test('is named, whatever the row and the column', () => {
    let tried = 0;
    const rows = database.prepare(`SELECT * FROM ${table} LIMIT ${ROWS_MAX}`).safeIntegers();
    for (const [position, row] of (rows.all() as Record<string, Value>[]).entries()) {
      for (const column of columns()) {
        for (const [bit, flipped] of flips(row[column]!, position)) {
          const change = setValue(database, table, keys, row, column, flipped);
          if (change === null) continue;
          const { difference } = verifyFile(checked, () => {});
          change.undo();
          const what = `bit ${bit} of ${column} in row ${position}`;
          expect(difference, what).not.toBe(null);
          if (!keys.includes(column)) expect(difference?.table, what).toBe(table);
          tried += 1;
        }
      }
    }
    expect(tried).toBeGreaterThan(25);
    expect(verifyFile(checked, () => {}).difference).toBe(null);
  });
});
