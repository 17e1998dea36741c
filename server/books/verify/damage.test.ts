import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { BalanceRowWord } from '../../../ledger/balance-row.ts';
import {
  DECISION_ROW_WORDS,
  DecisionRowWord,
  HistoryRowWord,
  OpenRowWord,
  PendingRowWord,
  RequestedRowWord,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { sealRows, WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { bless } from '../testing/bless.ts';
import { BooksWriter } from '../write/writer.ts';
import { type VerifyScope, verifyBooks } from './verify.ts';

/** Many bits of the file are tried if EVENKEEL_EXHAUSTIVE is set, and a few otherwise. */
const EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE !== undefined;
if (EXHAUSTIVE) vi.setConfig({ testTimeout: 3_600_000 });

const UNIT = 2;
/** The table `meta` is made first, so it has the second page. */
const META_PAGE_AT = 8_192;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-verify-damage-'));
const file = booksFile(folder, UNIT);
const sound = join(folder, 'sound.sqlite');

/** Writes a unit's file from 2 write batches. `spoil` may change the second. */
function write(spoil: (batch: WriteBatch) => void): void {
  rmSync(file, { force: true });
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  const maker = new WriteBatchMaker(UNIT, { seed: 3 });
  writer.commit(maker.next({ accounts: 9, transfers: 500, failedIds: 2 }));
  const second = maker.next({ transfers: 500, failedIds: 2 });
  spoil(second);
  writer.commit(second);
  writer.close();
}

beforeAll(() => {
  write(() => {});
  copyFileSync(file, sound);
});
beforeEach(() => {
  rmSync(`${file}-wal`, { force: true });
  rmSync(`${file}-shm`, { force: true });
  copyFileSync(sound, file);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Verifies the file, and checks that the two scopes, which a restore runs side by side, agree. */
function verify(): unknown {
  const differenceIn = (scope: VerifyScope) => verifyBooks(file, () => {}, scope).difference;
  const difference = differenceIn('all');
  expect((differenceIn('storage') ?? differenceIn('contents')) === null).toBe(difference === null);
  return difference;
}

test('the books are intact before faults are injected', () => {
  expect(verify()).toBe(null);
});

describe('rows that a wrong program wrote, each with the right checksum', () => {
  // Only the last row of a kind is spoilt, so that no later row shows a difference first.
  const last = (rows: Uint32Array, rowWords: number, word: number): void => {
    rows[rows.length - rowWords + word]! ^= 1;
  };
  const cases: [string, string, string, (batch: WriteBatch) => void][] = [
    [
      'a balance',
      'account_row',
      'debits_posted',
      (f) => last(f.balances, 20, BalanceRowWord.balances + 4),
    ],
    [
      'a pending balance',
      'account_row',
      'credits_pending',
      (f) => last(f.balances, 20, BalanceRowWord.balances + 8),
    ],
    [
      'a count of rows',
      'account_row',
      'transferCount',
      (f) => last(f.balances, 20, BalanceRowWord.transferCount),
    ],
    [
      'a newest row',
      'account_row',
      'latestTransfer',
      (f) => last(f.balances, 20, BalanceRowWord.latestTransfer),
    ],
    [
      'a link of debits',
      'transfer_row',
      'previousDebit',
      (f) => last(f.transfers, 40, TransferRowWord.previousDebit),
    ],
    [
      'a link of credits',
      'transfer_row',
      'previousCredit',
      (f) => last(f.transfers, 40, TransferRowWord.previousCredit),
    ],
    [
      'an account',
      'transfer_row',
      'account_id',
      (f) => last(f.transfers, 40, TransferWord.debitAccountId),
    ],
    [
      'a leg',
      'transfer_row',
      'leg',
      (f) => {
        f.transfers[f.transfers.length - 40 + TransferRowWord.kind] = 9;
      },
    ],
    [
      'an entry of the history',
      'history',
      'account',
      (f) => last(f.history, 20, HistoryRowWord.balances),
    ],
    [
      'a deadline',
      'pending_row',
      'deadline',
      ({ pendings }) => {
        const timestamps = pendings.filter((_, word) => word % 8 === 0);
        const at = timestamps.findLastIndex(
          (each) =>
            timestamps.indexOf(each) === timestamps.lastIndexOf(each) &&
            pendings[timestamps.indexOf(each) * 8 + PendingRowWord.state] === 1,
        );
        pendings[at * 8 + PendingRowWord.deadline]! ^= 1;
      },
    ],
    [
      'an amount asked for',
      'requested_row',
      'amount',
      (f) => f.requested.fill(0, f.requested.length - 8 + RequestedRowWord.amount),
    ],
    [
      'an open crossing',
      'opened',
      'far_unit',
      (f) => last(f.opened, 36, OpenRowWord.record + TransferWord.amount),
    ],
    [
      'a decision',
      'decision',
      'home_unit',
      (f) => last(f.decisions, DECISION_ROW_WORDS, DecisionRowWord.timestamp),
    ],
  ];
  test.each(cases)('%s is named', (_, table, row, spoil) => {
    write(spoil);
    expect(verify()).toMatchObject({ table, row: expect.stringContaining(row) });
  });

  test('a seal that does not follow the one before it is named', () => {
    write((batch) => batch.seals.set(sealRows(2, 0)));
    expect(verify()).toMatchObject({ table: 'seal', row: 'before 2' });
  });

  test('a resolution that never happened is named', () => {
    write((batch) => {
      const rows = batch.pendings;
      for (let at = rows.length - 8; at >= 0; at -= 8) {
        if (rows[at + PendingRowWord.state] === 1) continue;
        rows[at + PendingRowWord.resolved]! ^= 1;
        return;
      }
    });
    expect(verify()).toMatchObject({
      table: 'pending_row',
      row: expect.stringContaining('resolved'),
    });
  });
});

describe('rows that are lost, or were never written', () => {
  const newest = (table: string, keys: string): string =>
    `DELETE FROM ${table} WHERE (${keys}) = (SELECT ${keys} FROM ${table} ORDER BY ${keys} DESC LIMIT 1)`;
  test.each([
    ['account_row', newest('account_row', 'rowid'), 'transfer_row'],
    ['transfer_row', newest('transfer_row', 'timestamp'), 'account_row'],
    [
      'burnt ids',
      'DELETE FROM transfer_id WHERE burnt = (SELECT max(burnt) FROM transfer_id)',
      'meta',
    ],
    ['a block of a run', newest('run_block', 'place'), 'run_block'],
    ['a segment of a run', newest('run_segment', 'rowid'), 'run_segment'],
    ['the list of runs', 'DELETE FROM run_list', 'run_list'],
    ['a block of no run', "INSERT INTO run_block VALUES (9999, x'00')", 'run_block'],
    ['pending_row', newest('pending_row', 'timestamp'), 'pending_row'],
    ['requested_row', newest('requested_row', 'timestamp'), 'meta'],
    ['opened', newest('opened', 'far_unit, sequence'), 'opened'],
    ['decision', newest('decision', 'home_unit, sequence'), 'meta'],
    ['channel', 'DELETE FROM channel', 'channel'],
    ['part of a seal', newest('seal', 'epoch, part'), 'seal'],
    ['the newest seal', 'DELETE FROM seal WHERE epoch = (SELECT max(epoch) FROM seal)', 'meta'],
    ['all seals', 'DELETE FROM seal', 'meta'],
    ['the newest event', newest('event', 'sequence'), 'event'],
    ['an event', 'DELETE FROM event WHERE sequence = 5', 'event'],
    [
      'an id twice',
      `INSERT INTO transfer_id SELECT zeroblob(16), timestamp, 0 FROM transfer_row LIMIT 1`,
      'transfer_id',
    ],
    [
      'a state of none',
      'INSERT INTO pending_row SELECT 7, state, deadline, resolved, crc FROM pending_row LIMIT 1',
      'pending_row',
    ],
    [
      'an amount of none',
      'INSERT INTO requested_row SELECT 7, amount FROM requested_row LIMIT 1',
      'requested_row',
    ],
    ['meta', 'DELETE FROM meta', 'meta'],
    ['an index', 'DROP INDEX pending_unresolved', 'sqlite_schema'],
    ['a table of others', 'CREATE TABLE other (x)', 'sqlite_schema'],
  ])('%s are named', (_, sql, table) => {
    const database = new Sqlite(file);
    database.exec(sql);
    expect(verify()).not.toBe(null);
    if (!/FROM meta|DROP/.test(sql)) bless(database);
    database.close();
    expect(verify()).toMatchObject({ table });
  });
});

describe('corruption below SQL', () => {
  test('of any bit of the file is named, or changes nothing that can be read', async () => {
    const content = readFileSync(sound);
    const before = dump(sound);
    const place = fc.tuple(fc.nat(content.length - 1), fc.nat(7));
    await fc.assert(
      fc.property(place, ([at, bit]) => {
        const damaged = Buffer.from(content);
        damaged[at]! ^= 1 << bit;
        writeFileSync(file, damaged);
        // The dumps are far too long to be shown.
        return verify() !== null || dump(file) === before;
      }),
      { numRuns: EXHAUSTIVE ? 2_000 : 40 },
    );
  });

  test.each([
    // The name stands twice in the schema, and the number of the table's page follows it.
    ['its entry in the schema', (content: Buffer) => content.lastIndexOf('tablemetameta') - 5, 19],
    ['the head of its page', () => META_PAGE_AT, 10],
    [
      'the types of its row',
      (content: Buffer) => META_PAGE_AT + content.readUInt16BE(META_PAGE_AT + 8),
      25,
    ],
  ])('of table meta is not taken for books of another kind: %s', (_, startIn, bytes) => {
    const content = readFileSync(sound);
    const start = startIn(content);
    const step = EXHAUSTIVE ? 1 : 7;
    let named = 0;
    for (let bit = 0; bit < 8 * bytes; bit += step) {
      const damaged = Buffer.from(content);
      damaged[start + (bit >> 3)]! ^= 1 << (bit & 7);
      writeFileSync(file, damaged);
      if (verify() !== null) named += 1;
    }
    expect(named).toBeGreaterThan((6 * bytes) / step);
  });

  test.each([
    ['type', 6],
    ['name', 5],
    ['tbl_name', 4],
    ['sql', 1],
  ])('that turns %s in the schema into a blob is named', (_, bytesBefore) => {
    // The types of a row stand before its values, and those of texts are odd.
    const content = readFileSync(sound);
    content[content.lastIndexOf('tablepending_rowpending_row') - bytesBefore]! ^= 1;
    writeFileSync(file, content);
    expect(verify()).not.toBe(null);
  });

  test('of a type, after which a value still counts as before, is named', () => {
    // These bytes are a row of pending_row. SQLite encodes the number 0 as type 8, and an empty
    // blob as type 12.
    const content = readFileSync(sound);
    const noDeadline = Buffer.from([0, 1, 8, 6, 5]);
    const at = content.indexOf(noDeadline);
    expect(at).toBeGreaterThan(0);
    content[at + 2] = 12;
    writeFileSync(file, content);
    expect(verify()).toMatchObject({ table: 'file' });
  });

  test.each([
    ['a page of zeros', (content: Buffer) => content.fill(0, 3 * 8_192, 4 * 8_192)],
    ['a page lost at the end', (content: Buffer) => content.subarray(0, -8_192)],
    ['a header of others', (content: Buffer) => content.fill(7, 0, 16)],
  ])('%s is named', (_, damage) => {
    writeFileSync(file, damage(readFileSync(sound)));
    expect(verify()).toMatchObject({ table: expect.any(String) });
  });

  test('in an index of SQLite, or in the column that it repeats, is named', () => {
    const sql = 'SELECT id FROM account_row WHERE rowid = 5';
    // An index stores each id a second time, outside the table.
    const content = readFileSync(sound);
    const database = new Sqlite(sound, { readonly: true });
    const id = database.prepare(sql).pluck().get() as Buffer;
    database.close();
    const places: number[] = [];
    for (let at = content.indexOf(id); at >= 0; at = content.indexOf(id, at + 1)) places.push(at);
    const before = dump(sound);
    const named = places.filter((at) => {
      const damaged = Buffer.from(content);
      damaged[at + 15]! ^= 1;
      writeFileSync(file, damaged);
      if (verify() !== null) return true;
      // A page that was split keeps old bytes in its free space.
      expect(dump(file) === before).toBe(true);
      return false;
    });
    expect(named.length).toBeGreaterThanOrEqual(2);
  });
});

/** Gives everything that can be read from the tables. */
function dump(path: string): string {
  const database = new Sqlite(path, { readonly: true });
  const sql = `SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name`;
  const tables = database.prepare(sql).pluck().all() as string[];
  const rows = tables.map((table) =>
    database.prepare(`SELECT * FROM ${table}`).safeIntegers().all(),
  );
  database.close();
  return JSON.stringify(rows, (_, value) => (typeof value === 'bigint' ? String(value) : value));
}
