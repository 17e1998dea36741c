import { existsSync, lstatSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { booksFile, prepareFile } from './connection.ts';
import { dropOtherGenerations, nextGeneration, switchGeneration } from './generation.ts';

const UNIT = 1;
let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-generation-'));
  file = booksFile(folder, UNIT);
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Writes a unit's SQLite file by committing `writeBatches` batches. */
function write(path: string, writeBatches: number): void {
  prepareFile(path, UNIT, 'c');
  const writer = new BooksWriter(path, UNIT);
  const maker = new WriteBatchMaker(UNIT);
  for (let batch = 0; batch < writeBatches; batch++) {
    writer.commit(maker.next({ accounts: 10, transfers: 100 }));
  }
  writer.close();
}

test('an old WAL that a reader has kept open is never applied to the next generation', () => {
  write(file, 1);
  // An open reader keeps the writer's close from removing the WAL.
  const reader = new Sqlite(file, { readonly: true });
  reader.exec('BEGIN');
  reader.prepare('SELECT count(*) FROM transfer_row').get();
  const writer = new BooksWriter(file, UNIT);
  const maker = new WriteBatchMaker(UNIT);
  maker.next({ accounts: 10, transfers: 100 });
  writer.commit(maker.next({ transfers: 500 }));
  writer.close();
  expect(existsSync(`${file}-wal`)).toBe(true);

  const next = nextGeneration(file);
  write(next, 5);
  switchGeneration(file, next);
  expect(verifyBooks(file, () => {})).toMatchObject({ index: 5, difference: null });
  expect(reader.prepare('SELECT transfer_count FROM meta').pluck().get()).toBe(100);
  reader.close();
  dropOtherGenerations(file);
  expect(verifyBooks(file, () => {})).toMatchObject({ index: 5, difference: null });
});

test('startup removes old generations and those that an older release has half built, and nothing else', () => {
  write(file, 1);
  for (const writeBatches of [2, 3]) {
    const next = nextGeneration(file);
    write(next, writeBatches);
    switchGeneration(file, next);
  }
  const names = ['unit-1.generation-3.sqlite', 'unit-1.generation-30.sqlite'];
  for (const name of names) writeFileSync(join(folder, name), 'x');
  for (const suffix of ['', '-journal']) writeFileSync(nextGeneration(file) + suffix, 'x');
  writeFileSync(`${file}-wal`, 'x');
  write(booksFile(folder, 11), 1);
  dropOtherGenerations(file);
  expect(readdirSync(folder).sort()).toEqual([
    'unit-1.generation-02.sqlite',
    'unit-1.generation-03.sqlite',
    'unit-1.generation-03.sqlite-journal',
    'unit-1.sqlite',
    'unit-11.sqlite',
  ]);
  expect(lstatSync(file).isSymbolicLink()).toBe(true);
  expect(verifyBooks(file, () => {})).toMatchObject({ index: 3, difference: null });
});
