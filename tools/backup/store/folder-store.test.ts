import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FolderStore } from './folder-store.ts';

function tempFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-store-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test('only one of several concurrent creators of a file wins, and no temporary file is left', async () => {
  const root = tempFolder();
  const store = new FolderStore(root, { drafts: '_own/drafts' });
  const wins = await Promise.all([0, 1, 2].map((i) => store.create('a/b/file', Buffer.of(i))));
  expect(wins.filter(Boolean)).toEqual([true]);
  expect(await store.get('a/b/file')).toEqual(Buffer.of(wins.indexOf(true)));
  expect(readdirSync(join(root, '_own/drafts'))).toEqual([]);
  await store.remove('a/b/file');
  await store.remove('a/b/file');
  expect(await Promise.all(['a', 'a/b', 'c'].map((of) => store.names(of)))).toEqual([
    ['b'],
    [],
    [],
  ]);
});

test("a backup's files are private to their owner, and those for readers follow the umask", async () => {
  const root = tempFolder();
  writeFileSync(join(root, 'usual'), '');
  await new FolderStore(root).put('backup/file', Buffer.of());
  await new FolderStore(root, { drafts: '_drafts' }).create('lake/file', Buffer.of());
  const modeOf = (path: string) => statSync(join(root, path)).mode & 0o777;
  const modes = ['backup', 'backup/file', 'lake/file'].map(modeOf);
  expect(modes).toEqual([0o700, 0o600, modeOf('usual')]);
});

test('a folder that vanishes between two writes is not made anew', async () => {
  const root = tempFolder();
  const store = new FolderStore(join(root, 'volume/place'));
  await store.put('a', Buffer.of());
  rmSync(join(root, 'volume'), { recursive: true });
  await expect(store.put('b', Buffer.of())).rejects.toMatchObject({ code: 'store_failed' });
  expect(readdirSync(root)).toEqual([]);
});
