import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { openToWrite, prepareFile } from '../file/connection.ts';
import { BooksReader } from '../read/reader.ts';
import { SnapshotReader } from '../snapshot/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { answersOf } from '../testing/answers.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { readList } from './list.ts';

const UNIT = 2;
const ACCOUNTS = 6;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-runs-'));
afterAll(() => rmSync(folder, { recursive: true }));
const newFile = (): string => join(mkdtempSync(join(folder, 'books-')), 'unit.sqlite');

/** Creates empty books whose reader is opened before the first commit, as in a server. */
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
  const maker = new WriteBatchMaker(UNIT, { seed: 4, randomIds: true });
  writer.commit(maker.next({ accounts: ACCOUNTS }));
  const commit = (transfers: number): void =>
    writer.commit(maker.next({ transfers, failedIds: 1 }));
  return { file, reader, database, commit };
}

test('a snapshot is complete although its source compacts runs between chunks', async () => {
  const { file, commit, database, reader } = newBooks();
  for (let i = 0; i < 8; i++) commit(1_300);
  const task = { kind: 'build', file: newFile(), unit: UNIT, clusterId: 'c', own: null } as const;
  const copy = await SnapshotWriter.begin(task);
  let merging = 0;
  for (let isPart = true; isPart;) {
    const source = new SnapshotReader(file, copy.has, 4_000);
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
  expect(answersOf(copied)).toEqual(answersOf(reader));
});
