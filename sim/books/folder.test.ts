import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SimulatedBooks } from './books.ts';
import { BooksFolder } from './folder.ts';

const CHILD = `
  import { BooksFolder } from ${JSON.stringify(new URL('folder.ts', import.meta.url).href)};
  try {
    console.log(new BooksFolder().newFile());
  } catch ({ code, message }) {
    console.log(code, message);
  }
  process.stdin.resume();`;

async function started(folder: string) {
  const env = { ...process.env, TMPDIR: folder };
  const child = spawn(process.execPath, ['--input-type=module', '-e', CHILD], { env });
  onTestFinished(() => void child.kill('SIGKILL'));
  return { child, said: String(await once(child.stdout, 'data')) };
}

test('the end of a world closes its connections and removes its files', () => {
  const folder = new BooksFolder();
  const books = new SimulatedBooks(1, (_bytes, complete) => complete(), { folder });
  const { tables } = books;
  books.readSnapshot(null, null).open(() => {});
  books.build('own').open(() => {});
  expect(folder.open.size).toBe(3);
  folder.remove();
  expect(folder.open.size).toBe(0);
  expect(() => tables.index()).toThrow('not open');
  expect(existsSync(join(books.file, '../..'))).toBe(false);
});

test.each(['SIGINT', 'SIGKILL', null] as const)('a process leaves no file: %s', async (signal) => {
  const parent = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const { child } = await started(parent);
  expect(readdirSync(parent)).toHaveLength(1);
  if (signal === null) child.stdin.end();
  else child.kill(signal);
  await once(child, 'exit');
  await vi.waitFor(() => expect(readdirSync(parent)).toEqual([]), 60_000);
});

test('without a temporary folder the error says what to do', async () => {
  const { said } = await started(join(import.meta.filename, 'none'));
  expect(said).toMatch(/^disk_failed .*ENOTDIR.*; set TMPDIR to a writable folder/);
});
