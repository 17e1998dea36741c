import Sqlite, { type Database } from 'better-sqlite3';
import { afterAll, expect, test } from 'vitest';
import { CLOSED_ROW_WORDS } from '../../../../ledger/fold.ts';
import { joinRows } from '../../../../ledger/state/seals.ts';
import { openRow } from '../../../core/books/books.fixture.ts';
import { addNumbers, NUMBERS } from '../file/connection.ts';
import { createSchema } from '../file/schema.ts';
import { BulkCrossings } from './bulk-crossings.ts';

const database: Database = new Sqlite(':memory:');
createSchema(database, 1, 'c');
addNumbers(database);
afterAll(() => database.close());

const all = (sql: string): unknown[] => database.prepare(sql).raw().safeIntegers().all();
const countUp = (first: bigint, length: number): bigint[] =>
  Array.from({ length }, (_, i) => first + BigInt(i));

function inEmptyBooks(act: () => void): void {
  database.exec('BEGIN');
  try {
    act();
  } finally {
    database.exec('ROLLBACK');
  }
}

test('crossings are opened and closed under their own keys, whatever runs they form', () => {
  const keys = [
    ...countUp(1n, NUMBERS + 2).map((sequence) => [2n, sequence] as const),
    ...countUp(BigInt(NUMBERS + 3), 2).map((sequence) => [3n, sequence] as const),
    ...countUp(2n ** 32n - 2n, 4).map((sequence) => [3n, sequence] as const),
    [3n, 2n ** 33n + 2n] as const,
  ];
  const rows = keys.map(([unit, sequence]) => openRow(Number(unit), sequence));
  const closed = rows.map((row) => row.subarray(0, CLOSED_ROW_WORDS));
  inEmptyBooks(() => {
    const crossings = new BulkCrossings(database);
    crossings.insertOpened(joinRows(rows));
    expect(all('SELECT far_unit, sequence FROM opened')).toEqual(keys);
    crossings.dropClosed(joinRows(closed.toSpliced(5, 1)));
    expect(all('SELECT far_unit, sequence FROM opened')).toEqual([keys[5]]);
    expect(() => crossings.dropClosed(joinRows(closed.slice(5, 7)))).toThrow('no such crossing');
  });
});
