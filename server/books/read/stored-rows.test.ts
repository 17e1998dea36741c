import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { concat } from '../../../ledger/words.ts';
import { addSums, transfersSum } from '../../core/books/sum.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { u64At } from '../../core/words.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { addNumbers, openToWrite, prepareFile } from '../file/connection.ts';
import { insertSingleRow } from '../testing/old-books.ts';
import { appendTransfers } from '../write/bulk-transfers.ts';
import { StoredRows } from './stored-rows.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-stored-'));
const path = join(folder, 'unit.sqlite');
prepareFile(path, 1, 'c');
const database = openToWrite(path);
addNumbers(database);
const file = new CheckedFile(path);
afterAll(() => {
  file.database.close();
  database.close();
  rmSync(folder, { recursive: true });
});

/** The low word of the timestamps carries within the first rows. */
const FIRST = 2n ** 60n - 50n;
const timeOf = (row: Uint32Array) => u64At(row, TransferRowWord.rowTimestamp);

/** In a commit these words vary, from the row with the number `from` on. */
const commit = fc.record({
  form: fc.constantFrom('whole', 'block', 'block'),
  count: fc.constantFrom<number>(1, 2, 25, 119, 120, 121, 300),
  step: fc.constantFrom(1n, 3n, 2n ** 32n),
  words: fc.subarray(Array.from({ length: TransferRowWord.crc }, (_, word) => word)),
  from: fc.constantFrom(0, 1, 24, 100),
});
type Commit = typeof commit extends fc.Arbitrary<infer T> ? T : never;

function book(commits: readonly Commit[]): Uint32Array[] {
  tableOf(database, 'transfer_row').clear();
  let timestamp = FIRST;
  return commits.flatMap(({ form, count, step, words, from }) => {
    const rows = Array.from({ length: count }, (_, i) => {
      const row = new Uint32Array(TRANSFER_ROW_WORDS).fill(0x8000_0007, 0, 12);
      if (i >= from) for (const word of words) row[word] = Math.imul(i + word + 1, 0x9e37_79b1);
      timestamp += step;
      new BigUint64Array(row.buffer)[TransferRowWord.rowTimestamp / 2] = timestamp;
      return row;
    });
    const all = concat(rows);
    if (form === 'whole') for (const row of rows) insertSingleRow(database, row);
    else expect(appendTransfers(database, all)).toBe(addSums(0, transfersSum(all)));
    return rows;
  });
}

test('rows read as they were written, by any time and span, however they are stored', async () => {
  const near = fc.tuple(fc.nat(), fc.constantFrom(-1n, 0n, 1n));
  const span = fc.tuple(near, near, fc.constantFrom(1, 7, 130, 9_999), fc.boolean());
  const spans = fc.array(span, { minLength: 8 });
  const property = fc.property(
    fc.array(commit, { minLength: 1, maxLength: 4 }),
    spans,
    (commits, asked) => {
      const rows = book(commits);
      const stored = new StoredRows(file);
      const all = stored.within({ from: 0n, to: TIMESTAMP_MAX, limit: rows.length + 1 });
      expect(all.join()).toBe(rows.join());
      for (const [first, last, limit, reversed] of asked) {
        const [from, to] = [first, last].map(
          ([i, off]) => timeOf(rows[i % rows.length]!) + off,
        ) as [bigint, bigint];
        const within = rows.filter((row) => timeOf(row) >= from && timeOf(row) <= to);
        const expected = (reversed ? within.reverse() : within).slice(0, limit);
        expect(stored.within({ from, to, limit, reversed }).join()).toBe(expected.join());
        expect(stored.at(from)).toEqual(rows.find((row) => timeOf(row) === from) ?? null);
        expect(stored.countAfter(to)).toBe(rows.filter((row) => timeOf(row) > to).length);
      }
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('times beyond all keys have no rows', () => {
  const rows = book([{ form: 'block', count: 2, step: 1n, words: [], from: 0 }]);
  const stored = new StoredRows(file);
  expect(stored.at(2n ** 64n - 1n)).toBe(null);
  expect(stored.within({ from: 2n ** 63n, to: 2n ** 64n, limit: 9 })).toHaveLength(0);
  const back = stored.within({ from: 0n, to: 2n ** 64n - 1n, limit: 9, reversed: true });
  expect(back).toEqual(concat(rows.reverse()));
});

test('two full blocks fill a page', () => {
  const words = Array.from({ length: 13 }, (_, word) => word);
  book([{ form: 'block', count: 7_000, step: 1n, words, from: 0 }]);
  const count = (sql: string) => database.prepare(`SELECT count(*) FROM ${sql}`).pluck().get();
  expect(count('transfer_row')).toBe(101);
  expect(count("dbstat WHERE name = 'transfer_row' AND pagetype <> 'internal'")).toBe(51);
});

test('rows that would lie within a block of the books are refused', () => {
  const [first] = book([{ form: 'block', count: 3, step: 3n, words: [], from: 0 }]);
  const between = first!.with(
    TransferRowWord.rowTimestamp,
    first![TransferRowWord.rowTimestamp]! + 1,
  );
  expect(() => appendTransfers(database, between)).toThrow('does not follow those in the books');
});
