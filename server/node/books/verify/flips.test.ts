import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { AccountRowWord, RuleVersion } from '../../../../ledger/layout.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { madeNote } from '../../../core/books/notes.fixture.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { wordsOf } from '../file/sealed.ts';
import { groupIds } from '../testing/id-runs.ts';
import { addChanges } from '../write/balance-rows.ts';
import { BooksWriter } from '../write/writer.ts';
import { verifyFile } from './verify.ts';

// These tests flip single bits in any column of any row, and expect each one to be named. They do
// so through SQL, so that SQLite itself finds nothing wrong. With EVENKEEL_EXHAUSTIVE every bit of
// a short row of each table is tried, and otherwise some.
const EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE !== undefined;

const UNIT = 2;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-flips-'));
const file = booksFile(folder, UNIT);
let database: Database;
let checked: CheckedFile;
beforeAll(() => {
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  const maker = new FoldMaker(UNIT, { seed: 6 });
  // The first fold fills the tables of earlier formats.
  const first = maker.next({ accounts: 6, transfers: 40, burnt: 2 });
  writer.commit({ ...first, ruleVersion: RuleVersion.rowBlocks });
  for (const transfers of [30, 8]) writer.commit(maker.next({ transfers }));
  writer.commit(
    maker.next({ notes: [madeNote(1, 7n, 'INV-1', 'rent'), madeNote(2, 8n, '', 'tax')] }),
  );
  writer.close();
  database = new Sqlite(file);
  database.pragma('journal_mode = MEMORY');
  database.pragma('synchronous = OFF');
  addWaitingChanges();
  groupIds(database, 20);
  checked = new CheckedFile(file);
});
if (EXHAUSTIVE) vi.setConfig({ testTimeout: 3_600_000 });
afterAll(() => {
  checked.database.close();
  database.close();
  rmSync(folder, { recursive: true });
});

/** Only older releases let changes wait, so two are made that repeat their accounts' rows. */
function addWaitingChanges(): void {
  const rows = database.prepare('SELECT row FROM account_row LIMIT 2').pluck().all() as Buffer[];
  for (const [handle, row] of rows.entries()) {
    addChanges(database, 0, wordsOf(row).with(AccountRowWord.handle, handle));
  }
}

/** Maps each table to the columns that identify a row. */
const KEYS: Record<string, readonly string[]> = {
  meta: ['id'],
  account_row: ['rowid'],
  account_change: ['place'],
  account_group: ['number', 'changes'],
  account_block: ['place'],
  account_span: ['first', 'next'],
  transfer_row: ['timestamp'],
  transfer_id: ['id'],
  transfer_id_run: ['last_id'],
  run_list: ['transfer_count'],
  run_segment: ['run', 'last_key'],
  run_block: ['place'],
  pending_row: ['timestamp'],
  requested_row: ['timestamp'],
  user_data: ['bits', 'value', 'timestamp'],
  history: ['account', 'timestamp'],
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
];
const ROWS_MAX = EXHAUSTIVE ? 5 : 2;

type Value = bigint | string | Uint8Array | null;

test('all tables are tried', () => {
  const sql = `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'`;
  const tables = database.prepare(sql).pluck().all() as string[];
  expect(new Set(tables)).toEqual(new Set([...Object.keys(KEYS), ...NOT_HERE]));
  for (const table of Object.keys(KEYS)) {
    expect(database.prepare(`SELECT count(*) FROM ${table}`).pluck().get()).toBeGreaterThan(0);
  }
});

describe.each(Object.entries(KEYS))('a bit turned over in %s', (table, keys) => {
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
          const change = set(table, keys, row, column, flipped);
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

/**
 * Yields the value with one bit flipped, for each bit that is tried. The first row has more of its
 * bits tried than others.
 */
function* flips(value: Value, position: number): Generator<[bit: number, flipped: Value]> {
  if (value === null) return;
  const few = EXHAUSTIVE ? 7 : 13;
  const numberStep = position > 0 ? few : EXHAUSTIVE ? 1 : 3;
  if (typeof value === 'bigint') {
    for (let bit = position % numberStep; bit < 64; bit += numberStep) {
      yield [bit, BigInt.asIntN(64, value ^ (1n << BigInt(bit)))];
    }
    return;
  }
  const bytes = Buffer.from(value);
  // In the first row at least one bit of every word is tried, unless it is as long as a block.
  const isLong = bytes.length > 1_024;
  const step = (position > 0 ? few * 8 : EXHAUSTIVE ? 1 : 32) * (isLong ? 17 : 1);
  for (let from = 0; from < bytes.length * 8; from += step) {
    // The place of the bit within its byte varies from step to step.
    const bit = Math.min(
      from + (((from / step) * 5 + position) % Math.min(step, 32)),
      bytes.length * 8 - 1,
    );
    const byte = bit >> 3;
    const flipped = Buffer.from(bytes);
    flipped[byte]! ^= 1 << (bit % 8);
    // Text that is no valid UTF-8 any more can't be bound.
    if (typeof value !== 'string') yield [bit, flipped];
    else if (flipped[byte]! < 0x80) yield [bit, flipped.toString()];
  }
}

/** Changes one column of one row. Gives null if SQLite itself refuses the new value. */
function set(
  table: string,
  keys: readonly string[],
  row: Record<string, Value>,
  column: string,
  value: Value,
): { undo(): void } | null {
  const where = (from: Record<string, Value>): Value[] => keys.map((key) => from[key]!);
  const sql = `UPDATE ${table} SET ${column} = ? WHERE ${keys.map((key) => `${key} = ?`).join(' AND ')}`;
  const update = database.prepare(sql);
  try {
    expect(update.run(value, ...where(row)).changes).toBe(1);
  } catch (error) {
    if (String((error as { code?: string }).code).startsWith('SQLITE_CONSTRAINT')) return null;
    throw error;
  }
  const undo = (): void => {
    const changed = { ...row, [column]: value };
    expect(update.run(row[column]!, ...where(changed)).changes).toBe(1);
  };
  return { undo };
}
