import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { ACCOUNT_ROW_WORDS, Leg, RuleVersion, TransferWord } from '../../../../ledger/layout.ts';
import { legOf } from '../../../../ledger/leg.ts';
import { transferIdsOf } from '../../../core/books/books.conformance.ts';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { CopyReader } from '../copy/reader.ts';
import { CopyWriter } from '../copy/writer.ts';
import { openToWrite, prepareFile } from '../file/connection.ts';
import { BooksReader } from '../read/reader.ts';
import { groupIds } from '../testing/id-runs.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { readList } from './list.ts';

const UNIT = 2;
const ACCOUNTS = 6;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-runs-'));
afterAll(() => rmSync(folder, { recursive: true }));
const newFile = (): string => join(mkdtempSync(join(folder, 'books-')), 'unit.sqlite');

/** All books get the same folds. The reader is open from before the first, as in a server. */
function newBooks() {
  const file = newFile();
  prepareFile(file, UNIT, 'c');
  const [writer, reader, database] = [
    new BooksWriter(file, UNIT),
    new BooksReader(file),
    openToWrite(file),
  ];
  onTestFinished(() => {
    for (const each of [reader, database, writer]) each.close();
  });
  const maker = new FoldMaker(UNIT, { seed: 4, randomIds: true });
  writer.commit({ ...maker.next({ accounts: ACCOUNTS }), ruleVersion: RuleVersion.first });
  const ids: number[] = [];
  const commit = (transfers: number, ruleVersion: number = RuleVersion.last): void => {
    const fold = { ...maker.next({ transfers, burnt: 1 }), ruleVersion };
    ids.push(...transferIdsOf(fold.transfers).subarray(0, 40));
    writer.commit(fold);
  };
  return { file, writer, reader, database, maker, commit, ids };
}

/** Gives the answers to all kinds of reads that use an index. */
function answersOf(reader: BooksReader, ids: readonly number[]): string[] {
  const all = { fromTimestamp: 0n, toTimestamp: 2n ** 64n - 1n, limit: 9_999, reversed: false };
  const rows = reader.scan({ ...all, source: { kind: 'all' } });
  const times = rows
    .filter((_, i) => i % 97 === 0)
    .map((row) => new BigUint64Array(row.buffer).at(-1)!);
  const value = BigInt(
    rows.find((row) => row[TransferWord.userData32] !== 0)![TransferWord.userData32]!,
  );
  const source = { kind: 'userData', bits: 32, value } as const;
  const accounts = [...reader.image().accounts][0]!;
  const answers: unknown[] = [
    reader.lookUp(Uint32Array.from(ids)),
    reader.idsAfter(null, 9_999),
    reader.idsAfter(Uint32Array.from(ids.slice(0, 4)), 70),
    reader.image().maxTransferId,
    ...[false, true].map((reversed) =>
      reader.scan({ ...all, source, reversed }).filter((row) => legOf(row) !== Leg.far),
    ),
    ...Array.from({ length: ACCOUNTS }, (_, handle) =>
      times.flatMap((time) => [
        Object.values(reader.balancesAt(handle, time) ?? {}),
        [0, 30, 130].map((count) =>
          reader.historyTimestamp(accounts.subarray(handle * ACCOUNT_ROW_WORDS), time, count),
        ),
      ]),
    ),
  ];
  return answers.map(String);
}

test.each([
  [10, RuleVersion.first],
  [11, RuleVersion.compactBooks],
  [12, RuleVersion.accountChanges],
  [13, RuleVersion.rowBlocks],
])('books of format %i go on in runs, and answer as they would without', (format, rules) => {
  const [older, newer] = [newBooks(), newBooks()];
  for (const books of [older, newer]) books.commit(300, rules);
  if (format > 10) groupIds(newer.database, 100);
  expect(answersOf(newer.reader, newer.ids)).toEqual(answersOf(older.reader, older.ids));
  for (const transfers of [200, 100]) {
    older.commit(transfers, rules);
    newer.commit(transfers);
  }
  expect(readList(newer.database).runs.history).toHaveLength(2);
  expect(answersOf(newer.reader, newer.ids)).toEqual(answersOf(older.reader, older.ids));
  expect(verifyBooks(newer.file, () => {}).difference).toBe(null);
});

test('an id of an earlier format is refused, and a damaged row of them is not read as empty', () => {
  const { commit, database, writer, reader, maker, ids } = newBooks();
  commit(50, RuleVersion.rowBlocks);
  const fold = maker.next({ transfers: 1 });
  fold.transfers.set(ids.slice(0, 4));
  expect(() => writer.commit(structuredClone(fold))).toThrow('in the books already');
  groupIds(database, 99);
  expect(() => writer.commit(fold)).toThrow('in the books already');
  database.exec('UPDATE transfer_id_run SET entries = substr(entries, 25)');
  expect(() => reader.lookUp(Uint32Array.from(ids))).toThrow(/transfer_id_run: .* CRC-32/);
});

test('a copy is whole though its source merges runs between its pieces', async () => {
  const { file, commit, database, reader, ids } = newBooks();
  commit(100, RuleVersion.rowBlocks);
  for (let i = 0; i < 8; i++) commit(1_300);
  const task = { kind: 'build', file: newFile(), unit: UNIT, clusterId: 'c', own: null } as const;
  const copy = await CopyWriter.begin(task);
  let merging = 0;
  for (let isPart = true; isPart; ) {
    const source = new CopyReader(file, copy.has, 4_000);
    ({ isPart } = source.offer);
    for (const chunk of source.chunks()) {
      copy.add(chunk);
      if (!isPart) continue;
      const runs = Object.values(readList(database).runs).flat();
      if (runs.some((run) => run.inputs.length > 0)) merging += 1;
      commit(5);
    }
    if (isPart) copy.keep(source.offer.state);
    else copy.finish(source.offer.state);
  }
  expect(merging).toBeGreaterThan(0);
  expect(verifyBooks(task.file, () => {}).difference).toBe(null);
  const copied = new BooksReader(task.file);
  onTestFinished(() => copied.close());
  expect(answersOf(copied, ids)).toEqual(answersOf(reader, ids));
});
