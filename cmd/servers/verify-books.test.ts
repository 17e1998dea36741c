import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { Command } from 'commander';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { booksFile, prepareFile } from '../../server/books/file/connection.ts';
import { BooksWriter } from '../../server/books/write/writer.ts';
import { WriteBatchMaker } from '../../server/core/books/books.fixture.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { EXIT_UNREAD, register } from './verify-books.ts';

let folder: string;
let file: string;
let out: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-verify-cmd-'));
  file = booksFile(folder, 1);
  prepareFile(file, 1, 'c');
  const writer = new BooksWriter(file, 1);
  writer.commit(new WriteBatchMaker(1).next({ accounts: 4, transfers: 30 }));
  writer.close();
  out = '';
  vi.spyOn(console, 'error').mockImplementation(() => {});
  vi.spyOn(console, 'log').mockImplementation((line: string) => {
    out += `${line}\n`;
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
  rmSync(folder, { recursive: true });
});

function run(...args: string[]): Promise<unknown> {
  const program = new Command('evenkeel').exitOverride();
  register(program);
  return program.parseAsync(['node', 'evenkeel', 'verify-books', ...args]);
}

test('intact books exit 0 and say what they hold', async () => {
  await run(file);
  expect(out).toBe(
    'The books of unit 1 are consistent at entry 1: 4 accounts, 30 transfer rows.\n',
  );
  expect(process.exitCode).toBe(undefined);
});

test('a difference exits 1 and names table, row, what was expected and what was found', async () => {
  const database = new Sqlite(file);
  database.exec('UPDATE pending_row SET deadline = deadline + 1');
  database.close();
  await run(file, '--json');
  expect(process.exitCode).toBe(EXIT_FAILED);
  const { sound, difference } = JSON.parse(out) as Record<string, Record<string, string>>;
  expect(sound).toBe(false);
  expect(difference).toMatchObject({ table: 'pending_row' });
  out = '';
  await run(file);
  expect(out).toContain('  table     pending_row\n');
  expect(out).toMatch(/found +row \d+ is missing, or fails its checksum/);
});

test('what is not the books of a unit is misuse', async () => {
  const other = join(folder, 'other.sqlite');
  const database = new Sqlite(other);
  database.exec('CREATE TABLE other (x)');
  mkdirSync(join(folder, 'empty'));
  database.close();
  for (const path of [other, join(folder, 'empty'), join(folder, 'none')]) {
    await expect(run(path)).rejects.toThrow(MisuseError);
  }
});

test('a folder has all its units verified, and one that is no books fails the run', async () => {
  copyFileSync(file, join(folder, 'unit-10.sqlite'));
  await run(folder);
  expect(out.match(/are consistent/g)).toHaveLength(2);
  expect(process.exitCode).toBe(undefined);
  writeFileSync(join(folder, 'unit-2.sqlite'), 'no database, and long enough to be read');
  out = '';
  await run(folder, '--json');
  expect(JSON.parse(out)).toMatchObject({
    ok: false,
    units: [{ ok: true, rows: 30 }, { ok: false, error: { code: 'books_unread' } }, { ok: true }],
  });
  expect(process.exitCode).toBe(EXIT_UNREAD);
});

test('what could not be read gets no verdict', async () => {
  const error = vi.spyOn(console, 'error');
  const holder = new Sqlite(file);
  holder.pragma('locking_mode = EXCLUSIVE');
  holder.exec('BEGIN EXCLUSIVE');
  await run(file);
  expect(error).toHaveBeenLastCalledWith(expect.stringContaining('another program has locked it'));
  holder.close();
  expect(process.exitCode).toBe(EXIT_UNREAD);
  process.exitCode = undefined;
  writeFileSync(file, 'these are no books, and long enough to be some'.repeat(20));
  await run(file);
  expect(error).toHaveBeenLastCalledWith(expect.stringContaining('it is not an SQLite database'));
  expect(process.exitCode).toBe(EXIT_UNREAD);
  expect(out).toBe('');
});

test('a copy of books in use holds all commits if made as docs/operate/monitor.md says', async () => {
  rmSync(file);
  prepareFile(file, 1, 'c');
  const writer = new BooksWriter(file, 1);
  writer.commit(new WriteBatchMaker(1).next({ accounts: 4, transfers: 30 }));
  const copy = (name: string) => join(folder, `${name}.sqlite`);
  const reader = new Sqlite(file, { readonly: true });
  reader.exec(`VACUUM INTO '${copy('vacuum')}'`);
  await run(copy('vacuum'));
  expect(out).toBe(
    'The books of unit 1 are consistent at entry 1: 4 accounts, 30 transfer rows.\n',
  );
  reader.close();
  writer.close();
});
