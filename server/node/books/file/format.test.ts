import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { RuleVersion } from '../../../../ledger/layout.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { CopyReader } from '../copy/reader.ts';
import { CopyWriter } from '../copy/writer.ts';
import { shortenRows } from '../testing/short-rows.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { openToRead, openToWrite, prepareFile } from './connection.ts';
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
    lengths: all(
      "SELECT DISTINCT iif(length(row) > 152, 'block', length(row)) FROM transfer_row ORDER BY 1",
    ).join(),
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

test.each([
  [10, 'whole', 'rows', 1_550_879_335],
  [11, 'short', 'rows', 1_501_585_681],
  [12, 'short', 'changes', 557_551_794],
  [13, 'blocks', 'changes', 3_486_563_095],
] as const)(
  'the views of format %i are those that its first release wrote',
  (_, rows, accounts, crc) => {
    expect(crc32(Object.values(viewsOf(rows, accounts)).join())).toBe(crc);
  },
);

test.each([
  ['11', [OLDER, NEWER], '96,152'],
  ['13', [OLDER, NEWER, RuleVersion.rowBlocks], '96,152,block'],
])(
  'books go over to format %s with the rules, and read as they would without',
  (format, rules, lengths) => {
    const [older, newer] = [booksOf(...rules.map(() => OLDER)), booksOf(...rules)];
    const database = openToWrite(newer.file);
    shortenRows(database);
    database.close();
    expect(older.form()).toEqual(FORMAT_10);
    expect(newer.form()).toEqual({ format, lengths, difference: null });
    for (const view of ['transfer', 'pending', 'expiry']) {
      const expected = older.all(`SELECT * FROM ${view}`);
      expect(expected).not.toEqual([]);
      expect(newer.all(`SELECT * FROM ${view}`)).toEqual(expected);
    }
  },
);

test('the views show rows that are alone in their blocks', () => {
  const [older, newer] = [OLDER, RuleVersion.rowBlocks].map((ruleVersion) => {
    const { writer, maker, all } = booksOf(ruleVersion);
    for (let i = 0; i < 60; i += 1) writer.commit({ ...maker.next({ transfers: 1 }), ruleVersion });
    return all;
  });
  expect(newer!('SELECT 1 FROM transfer_row WHERE length(row) = 208')).not.toEqual([]);
  for (const view of ['transfer', 'pending', 'expiry']) {
    expect(newer!(`SELECT * FROM ${view}`)).toEqual(older!(`SELECT * FROM ${view}`));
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
  [RuleVersion.rowBlocks, '13'],
  [RuleVersion.appendOnlyBooks, '14'],
  [RuleVersion.notes, '15'],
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
