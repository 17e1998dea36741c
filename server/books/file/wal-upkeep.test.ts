import fs, { fstatSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BooksCorruption } from './checksums/corruption-error.ts';
import { openToRead, openToWrite } from './connection.ts';
import {
  CHECKPOINT_BYTES_MAX,
  CHECKPOINT_BYTES_MIN,
  UNSYNCED_BYTES_MAX,
  WalUpkeep,
} from './wal-upkeep.ts';

const COMMIT_BYTES = 100_000;

function newWriter() {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-wal-'));
  const file = join(folder, 'unit.sqlite');
  const database = openToWrite(file);
  const synced: number[] = [];
  const sync = vi
    .spyOn(fs, 'fsyncSync')
    .mockImplementation((fd) => void synced.push(fstatSync(fd).ino));
  syncBuiltinESMExports();
  onTestFinished(() => {
    sync.mockRestore();
    syncBuiltinESMExports();
    database.close();
    rmSync(folder, { recursive: true });
  });
  database.exec('CREATE TABLE filler (bytes BLOB)');
  const upkeep = new WalUpkeep(database);
  /** Gives `c` for a checkpoint, `s` for a sync of the WAL, and a dot for neither. */
  const commit = () => {
    const before = statSync(file).size;
    database.exec(`INSERT INTO filler VALUES (zeroblob(${COMMIT_BYTES}))`);
    upkeep.run();
    if (statSync(file).size > before) return 'c';
    return synced.pop() === statSync(`${file}-wal`).ino ? 's' : '.';
  };
  return { file, commit, sync, upkeep };
}

test('a WAL is synced every few commits, and checkpointed at lengths that differ', () => {
  const { commit } = newWriter();
  let done = '';
  while (done.split('c').length <= 8) done += commit();
  const unsynced = done.split(/[cs]/).map(({ length }) => length * COMMIT_BYTES);
  expect(Math.max(...unsynced)).toBeLessThan(UNSYNCED_BYTES_MAX);
  expect(done).not.toMatch(/[cs]\.?s/);
  const lengths = done
    .split('c')
    .slice(0, -1)
    .map(({ length }) => length * COMMIT_BYTES);
  expect(Math.max(...lengths)).toBeLessThan(CHECKPOINT_BYTES_MAX);
  expect(Math.min(...lengths)).toBeGreaterThan(CHECKPOINT_BYTES_MIN / 2);
  expect(new Set(lengths).size).toBeGreaterThan(1);
});

test('it is synced as often while a reader holds back all checkpoints', () => {
  const { file, commit } = newWriter();
  const reader = openToRead(file);
  onTestFinished(() => void reader.close());
  reader.exec('BEGIN; SELECT * FROM filler');
  const done = Array.from({ length: (1.5 * CHECKPOINT_BYTES_MAX) / COMMIT_BYTES }, commit);
  expect(done.join('')).not.toMatch(/\.{6}/);
});

test('a sync that fails is not swallowed', () => {
  const { commit, sync } = newWriter();
  sync.mockImplementationOnce(() => {
    throw new Error('EIO');
  });
  expect(() => Array.from({ length: 10 }, commit)).toThrow('EIO');
});

test('a missing WAL counts as repairable corruption, and not as a failed disk', () => {
  const { file, upkeep } = newWriter();
  rmSync(`${file}-wal`);
  expect(() => upkeep.empty()).toThrow(BooksCorruption);
});
