import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { TransferRowWord } from '../../../ledger/layout.ts';
import {
  channelRow,
  decisionRow,
  OTHER_UNIT,
  openRow,
  sealRows,
  WriteBatchMaker,
} from '../../core/books/books.fixture.ts';
import { u64At } from '../../core/words.ts';
import { booksFile, openToWrite, prepareFile } from '../file/connection.ts';
import { IDS } from '../runs/entries.ts';
import { runKey } from '../runs/reader.ts';
import { RunWriter } from '../runs/writer.ts';
import { bless } from '../testing/bless.ts';
import { insertSingleRow } from '../testing/old-books.ts';
import { BooksWriter } from '../write/writer.ts';
import { BooksReader } from './reader.ts';
import { walkTransfers } from './walk.ts';

// Rows have checks of their own, for damage that is older than the checksum trees.

const UNIT = 2;
let folder: string;
let file: string;
let maker: WriteBatchMaker;
let rows: Uint32Array;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-damage-'));
  file = booksFile(folder, UNIT);
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  maker = new WriteBatchMaker(UNIT, { mix: 'plain' });
  const batch = maker.next({ accounts: 6, transfers: 300 });
  rows = batch.transfers.slice();
  writer.commit({
    ...batch,
    opened: openRow(OTHER_UNIT, 1n),
    decisions: decisionRow(OTHER_UNIT, 4n),
    channels: channelRow(OTHER_UNIT, 6n, 2n),
    seals: sealRows(1),
  });
  writer.close();
});
afterEach(() => rmSync(folder, { recursive: true }));

/**
 * Flips the lowest bit of one byte of the blob that the SQL finds, in the file itself. A split page
 * leaves remnants of the blob, which are changed as well.
 */
function rot(sql: string, byte: number): void {
  const database = new Sqlite(file, { readonly: true });
  const blob = database.prepare(sql).pluck().get() as Buffer;
  database.close();
  const content = readFileSync(file);
  expect(content.includes(blob)).toBe(true);
  for (let at = content.indexOf(blob); at >= 0; at = content.indexOf(blob, at + 1)) {
    content[at + byte]! ^= 1;
  }
  writeFileSync(file, content);
  bless(new Sqlite(file)).close();
}

function reading<T>(read: (reader: BooksReader) => T): T {
  const reader = new BooksReader(file);
  try {
    return read(reader);
  } finally {
    reader.close();
  }
}

const load = (): unknown => reading((reader) => [...reader.image().accounts]);

test('intact books load', () => {
  expect(load()).toHaveLength(1);
});

describe('a flipped bit is found when it is read, and named', () => {
  const FIRST = 'SELECT row FROM transfer_row ORDER BY timestamp LIMIT 1';

  test.each([0, 38, 40, 41, 43, 44, 200, 4_000])('in byte %i of a block of transfers', (byte) => {
    rot(FIRST, byte);
    const second = rows.slice(40, 80);
    const timestamp = u64At(second, TransferRowWord.rowTimestamp);
    const message = new RegExp(
      `^${file}: table transfer_row: the block up to row \\d+ fails its CRC`,
    );
    expect(() => reading((reader) => reader.lookUp(second.slice(0, 4)))).toThrow(message);
    expect(() => reading((reader) => reader.transferAt(timestamp))).toThrow(message);
  });

  test('in a transfer that is stored by itself', () => {
    const row = maker.next({ transfers: 1 }).transfers;
    const timestamp = u64At(row, TransferRowWord.rowTimestamp);
    const database = openToWrite(file);
    insertSingleRow(database, row);
    database.close();
    const stored = 'SELECT row FROM transfer_row WHERE length(row) = 152';
    const read = () => reading((reader) => reader.transferAt(timestamp));
    for (const byte of [0, 17, 55, 56, 111, 112, 147, 151]) {
      expect(read()).toEqual(row);
      rot(stored, byte);
      expect(read).toThrow(`${file}: table transfer_row: row ${timestamp} fails its CRC-32`);
      rot(stored, byte);
    }
  });

  test('in a row that a walk passes', () => {
    const handle = [1, 2, 3, 4, 5].find(
      (each) => rows.slice(44, 48).join() === maker.accountId(each).join(),
    );
    rot(FIRST, 50);
    const query = {
      newestRowTimestamp: maker.newestRowTimestamp(handle ?? 0),
      accountId: maker.accountId(handle ?? 0),
      fromTimestamp: 0n,
      toTimestamp: 2n ** 63n,
      limit: 1_000,
      reversed: true,
    };
    expect(() => reading((reader) => walkTransfers(reader, query))).toThrow('CRC-32');
  });

  test.each([0, 143])('in byte %i of an account', (byte) => {
    rot('SELECT row FROM account_row WHERE rowid = 4', byte);
    expect(load).toThrow(`${file}: table account_row: row 4 fails its CRC-32`);
  });

  test.each(['opened', 'decision', 'channel', 'seal'])('in a row of %s', (table) => {
    rot(`SELECT row FROM ${table}`, 13);
    expect(load).toThrow(`${file}: table ${table}: row 1 by key fails its CRC-32`);
  });
});

describe('corruption caused through SQL is detected too', () => {
  test.each([
    ['DELETE FROM account_row WHERE rowid = 3', 'table account_row: rows are missing'],
    [
      'UPDATE account_row SET row = (SELECT row FROM account_row WHERE rowid = 2) WHERE rowid = 3',
      'row 3 fails its CRC-32',
    ],
    ['UPDATE meta SET applied_index = 2', 'meta fails its CRC-32'],
    ['DELETE FROM meta', 'node 0 is missing'],
    ['DELETE FROM seal', 'table seal: the newest is of epoch 0, not 1'],
  ])('%s', (sql, message) => {
    change(sql);
    expect(load).toThrow(message);
  });

  test.each([
    ['DELETE FROM transfer_row', 'is missing'],
    ['DELETE FROM run_block', 'is missing'],
  ])('%s, by a look-up', (sql, message) => {
    const ids = Uint32Array.of(...rows.subarray(0, 4), ...rows.subarray(40, 44));
    expect(reading((reader) => reader.lookUp(ids))).not.toContain(null);
    change(sql);
    expect(() => reading((reader) => reader.lookUp(ids))).toThrow(message);
  });

  test.each([
    [0n, 'has another id'],
    [10_000n, 'is missing'],
  ])('an id that leads to %i after the row of another one', (later, message) => {
    const timestamp = u64At(rows, TransferRowWord.rowTimestamp) + later;
    const database = openToWrite(file);
    const runs = new RunWriter(database);
    runs.add(IDS, runKey([9, 9, 9, 9], timestamp));
    runs.save(300);
    database.close();
    expect(() => reading((reader) => reader.lookUp(Uint32Array.of(9, 9, 9, 9)))).toThrow(message);
  });

  test('a page that SQLite itself calls malformed is named with its file', () => {
    const content = readFileSync(file);
    const database = new Sqlite(file, { readonly: true });
    const sql = `SELECT max(pgoffset) FROM dbstat WHERE name = 'transfer_row'`;
    const page = database.prepare(sql).pluck().get() as number;
    database.close();
    content.fill(0xff, page, page + 8_192);
    writeFileSync(file, content);
    const all = Uint32Array.from(
      { length: 300 * 4 },
      (_, i) => rows[Math.floor(i / 4) * 40 + (i % 4)]!,
    );
    const damage = (): unknown => [load(), reading((reader) => reader.lookUp(all))];
    expect(damage).toThrow(`${file}: table `);
  });

  function change(sql: string): void {
    const database = openToWrite(file);
    database.exec(sql);
    if (!sql.endsWith('FROM meta')) bless(database);
    database.close();
  }
});
