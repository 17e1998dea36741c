import { crc32 } from 'node:zlib';
import Sqlite, { type Database } from 'better-sqlite3';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { CLOSED_ROW_WORDS } from '../../../../ledger/fold.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../../ledger/layout.ts';
import { joinRows } from '../../../../ledger/state/seals.ts';
import { openRow } from '../../../core/books/books.fixture.ts';
import { addNumbers, NUMBERS } from '../file/connection.ts';
import { createSchema, FORMAT_VERSION } from '../file/schema.ts';
import { BulkCrossings } from './bulk-crossings.ts';
import { BulkTransfers } from './bulk-transfers.ts';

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

/** Makes a row whose id is its timestamp, and which has a bit in one more word. */
function rowAt(timestamp: bigint, word = 12): Uint32Array {
  const row = new BigUint64Array(TRANSFER_ROW_WORDS / 2);
  row[0] = timestamp;
  row[TransferRowWord.rowTimestamp / 2] = timestamp;
  return new Uint32Array(row.buffer).with(word, 0x8000_0000);
}

function storedHex(row: Uint32Array): string {
  const bytes = Buffer.from(row.slice(0, 38).buffer);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 148)), 148);
  return bytes.toString('hex').replace(/^(.{112})0{112}/, '$1');
}

test('each row is stored under its timestamp, whatever runs the rows form', () => {
  const run = fc.record({
    gap: fc.constantFrom(0n, 1n, 2n ** 32n),
    length: fc.constantFrom(1, 2, 31, 32, 33, 513),
    word: fc.constantFrom(13, 14, 20, 27, 28),
  });
  const property = fc.property(fc.array(run, { maxLength: 6 }), (runs) => {
    const rows = new Map<bigint, Uint32Array>();
    let next = 2n ** 60n - 20n;
    for (const { gap, length, word } of runs) {
      for (const timestamp of countUp(next + gap, length))
        rows.set(timestamp, rowAt(timestamp, word));
      next += gap + BigInt(length);
    }
    inEmptyBooks(() => {
      new BulkTransfers(database).insert(joinRows([...rows.values()]), FORMAT_VERSION);
      expect(all('SELECT timestamp, lower(hex(row)) FROM transfer_row')).toEqual(
        [...rows].map(([timestamp, row]) => [timestamp, storedHex(row)]),
      );
    });
  });
  fc.assert(property, { numRuns: 40 });
});

test('a run that is older than the books is refused, and not given other timestamps', () => {
  inEmptyBooks(() => {
    const transfers = new BulkTransfers(database);
    transfers.insert(rowAt(1_000n), FORMAT_VERSION);
    const older = joinRows(countUp(1n, 50).map((timestamp) => rowAt(timestamp)));
    expect(() => transfers.insert(older, FORMAT_VERSION)).toThrow('row 50 does not follow');
  });
});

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
