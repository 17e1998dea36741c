import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { RuleVersion } from '../../../../ledger/layout.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { CopyReader } from '../copy/reader.ts';
import { CopyWriter } from '../copy/writer.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { openToRead, prepareFile } from './connection.ts';
import { viewsOf } from './views.ts';

const UNIT = 2;
const OLDER = RuleVersion.compactBooks - 1;
const NEWER = RuleVersion.compactBooks;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-format-'));
afterAll(() => rmSync(folder, { recursive: true }));

const newFile = (): string => join(mkdtempSync(join(folder, 'books-')), 'unit.sqlite');

function reading(file: string) {
  const database = openToRead(file);
  onTestFinished(() => void database.close());
  const all = (sql: string): unknown[] => database.prepare(sql).raw().safeIntegers().all();
  const form = () => ({
    format: all('SELECT format_version FROM meta').join(),
    lengths: all('SELECT DISTINCT length(row) FROM main.transfer_row ORDER BY 1').join(),
    difference: verifyBooks(file, () => {}).difference,
  });
  return { all, form };
}

/** Makes books of one fold for each of these rule versions. They are read from before the first. */
function booksOf(...ruleVersions: number[]) {
  const file = newFile();
  prepareFile(file, UNIT, 'c');
  const writer = new BooksWriter(file, UNIT);
  onTestFinished(() => writer.close());
  const reader = reading(file);
  const maker = new FoldMaker(UNIT, { seed: 3 });
  for (const ruleVersion of ruleVersions) {
    writer.commit({ ...maker.next({ accounts: 6, transfers: 150 }), ruleVersion });
  }
  return { file, writer, maker, ...reader };
}

const FORMAT_10 = { format: '10', lengths: '152', difference: null };

test('the views of format 10 are those that the first release wrote', () => {
  expect(crc32(Object.values(viewsOf(false, false)).join())).toBe(1_550_879_335);
});

test('books go over to short rows with the rules, and read as they would without', () => {
  const [older, newer] = [booksOf(OLDER, OLDER), booksOf(OLDER, NEWER)];
  expect(older.form()).toEqual(FORMAT_10);
  expect(newer.form()).toEqual({ format: '11', lengths: '96,152', difference: null });
  for (const from of [
    '* FROM transfer',
    '* FROM pending',
    '* FROM expiry',
    'hex(row) FROM transfer_row',
  ]) {
    const expected = older.all(`SELECT ${from}`);
    expect(expected).not.toEqual([]);
    expect(newer.all(`SELECT ${from}`)).toEqual(expected);
  }
});

test('a commit that fails leaves the format as it was', () => {
  const { writer, maker, form } = booksOf(OLDER);
  const closed = Uint32Array.of(99, 0, 1, 0);
  const fold = { ...maker.next({ transfers: 50 }), ruleVersion: NEWER, closed };
  expect(() => writer.commit(fold)).toThrow('no such crossing');
  expect(form()).toEqual(FORMAT_10);
});

test.each([
  [OLDER, '10'],
  [NEWER, '11'],
  [RuleVersion.accountChanges, '12'],
])('a copy of books with rules %i has format %s', async (ruleVersion, format) => {
  const source = new CopyReader(booksOf(ruleVersion).file, null, null);
  const file = newFile();
  const copy = await CopyWriter.begin({
    kind: 'build',
    file,
    unit: UNIT,
    clusterId: 'c',
    own: null,
  });
  for (const chunk of source.chunks()) copy.add(chunk);
  copy.finish(source.offer.state);
  expect(reading(file).form()).toMatchObject({ format, difference: null });
});

test.each([
  'SELECT max(timestamp) FROM transfer_row',
  'SELECT row FROM transfer_row WHERE timestamp > 5 ORDER BY timestamp DESC LIMIT 9',
  "SELECT row FROM transfer_id LEFT JOIN transfer_row USING (timestamp) WHERE id = x'01'",
])('whole rows are found without a scan: %s', (sql) => {
  const plan = booksOf().all(`EXPLAIN QUERY PLAN ${sql}`).join();
  expect(plan).toContain('SEARCH main.transfer_row');
  expect(plan).not.toMatch(/SCAN|MATERIALIZE|TEMP B-TREE/);
});
