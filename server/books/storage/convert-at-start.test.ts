import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openToRead, prepareFile } from '../file/connection.ts';
import { nextGeneration } from '../file/generation.ts';
import { waitForLocks } from '../file/wait-for-locks.ts';
import { oldBooks, stored } from '../testing/old-books.ts';
import { assertFreeSpace, planConversion } from '../upgrade/plan.ts';
import { convertAtStart } from './convert-at-start.ts';

async function start(file: string | string[], clusterId = 'c', onLine?: (text: string) => void) {
  const [files, told] = [[file].flat(), [] as string[]];
  const log = (_: string, text: string) => {
    told.push(text);
    onLine?.(text);
  };
  await convertAtStart(
    files,
    await waitForLocks(files, log),
    { clusterId, server: 7, hasPeers: false },
    log,
  );
  return told;
}

test('a start converts old books once, and says so', async () => {
  const file = oldBooks('13');
  expect(await start(file)).toEqual([
    'converting the books of an earlier release',
    'the books are converted',
  ]);
  prepareFile(file, 1, 'c');
  expect(await start(file)).toEqual([]);
});

test('a long conversion shows its progress, and lets other events in', async () => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  let ticking = setImmediate(function tick() {
    nowMs += 5_000;
    ticking = setImmediate(tick);
  });
  onTestFinished(() => {
    clearImmediate(ticking);
    clock.mockRestore();
  });
  expect(await start(oldBooks('13'))).toContain(
    'converts the books of unit 1 (1 of 1): reading table history, 100 %',
  );
});

test('the books of another cluster are left as they are', async () => {
  const file = oldBooks('13');
  await expect(start(file, 'other')).rejects.toMatchObject({ code: 'books_foreign' });
  expect(readFileSync(file).equals(stored('13.sqlite.br'))).toBe(true);
});

test('corruption stops the startup, with an error that names the remedy', async () => {
  const file = oldBooks('13');
  new Sqlite(file).exec('UPDATE history SET balances = zeroblob(68)').close();
  await expect(start(file)).rejects.toMatchObject({
    code: 'books_rotten',
    message: expect.stringMatching(/table history: .* CRC-32; .*'evenkeel member replace 7'/),
  });
});

test('a server with peers leaves corrupt books as they are, converts the others, and refuses an added view', async () => {
  const files = [oldBooks('16'), oldBooks('16'), oldBooks('16')];
  const convert = async (some: string[]) =>
    convertAtStart(
      some,
      await waitForLocks(some, () => {}),
      { clusterId: 'c', server: 7, hasPeers: true },
      () => {},
    );
  new Sqlite(files[0])
    .exec('DELETE FROM account_row WHERE rowid = (SELECT max(rowid) FROM account_row)')
    .close();
  const damaged = readFileSync(files[0]!);
  writeFileSync(files[1]!, 'x'.repeat(9_000));
  expect(new Set((await convert(files)).keys())).toEqual(new Set(files.slice(0, 2)));
  expect(readFileSync(files[0]!).equals(damaged)).toBe(true);
  prepareFile(files[2]!, 1, 'c');
  const ofOther = files[2]!.replace('unit-1', 'unit-2');
  copyFileSync(oldBooks('16'), ofOther);
  expect((await convert([ofOther])).get(ofOther)).toContain('that of unit 1');
  const withView = oldBooks('16');
  new Sqlite(withView).exec('CREATE VIEW mine AS SELECT 1').close();
  await expect(convert([withView])).rejects.toThrow('drop it');
});

test.each([
  ['is no database', (file: string) => writeFileSync(file, 'x'.repeat(9_000)), /can't be opened/],
  [
    'has a view of its own',
    (file: string) => new Sqlite(file).exec('CREATE VIEW mine AS SELECT 1').close(),
    /view mine of mine is not part of the books; if somebody has added it, drop it/,
  ],
])('nothing is converted if a later file %s', async (_, spoil, message) => {
  const files = [oldBooks('13'), oldBooks('13')];
  spoil(files[1]!);
  await expect(start(files)).rejects.toMatchObject({
    code: 'books_rotten',
    message: expect.stringMatching(message),
  });
  expect(readFileSync(files[0]!).equals(stored('13.sqlite.br'))).toBe(true);
});

test("a conversion waits for another program's transaction", async () => {
  const file = oldBooks('13');
  const other = new Sqlite(file).exec('BEGIN IMMEDIATE');
  const told = await start(file, 'c', (text) => text.includes('has locked') && other.close());
  expect(told.filter((text) => !text.startsWith('convert'))).toEqual([
    `another program has locked ${file}: this server starts once that program ends its transaction`,
    'the books are converted',
  ]);
  prepareFile(file, 1, 'c');
});

test('too little free space is refused, with the needed and the free size', () => {
  const plan = planConversion([oldBooks('13'), oldBooks('16')], openToRead);
  expect(plan.books).toHaveLength(2);
  assertFreeSpace({ ...plan, freeBytes: plan.neededBytes }, 'free some');
  expect(() => assertFreeSpace({ ...plan, freeBytes: plan.neededBytes - 1 }, 'free some')).toThrow(
    'disk_full: converting the books of an earlier release needs 1 MiB, and 0 MiB are free; free some',
  );
});

test('a partly received snapshot resumes only if it has no legacy rows', async () => {
  const file = oldBooks('13');
  const next = nextGeneration(file);
  await start(file);
  copyFileSync(file, next);
  await start(file);
  expect(existsSync(next)).toBe(true);
  writeFileSync(next, stored('16.sqlite.br'));
  await start(file);
  expect(existsSync(next)).toBe(false);
});
