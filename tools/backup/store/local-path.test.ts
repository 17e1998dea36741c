import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { whyNotLocal } from './local-path.ts';
import { assertParentExists, openStore } from './open-store.ts';

const open = (place: string) => openStore(place, new AbortController().signal);

test.each([
  's3:/bucket/retail',
  's3:bucket/retail',
  's3//bucket/retail',
  's3:///bucket',
  'S3://bucket/retail',
  'oss://bucket/retail',
  'backup@vault:/srv/retail',
  'vault:retail',
  'nas01:22/retail',
  'backup@nas-01:22/retail',
  '10.0.0.11:22/retail',
  '[fd00::1]:/srv/retail',
  '\\\\nas\\backups',
  '\\nasbackups',
  '//no-such-nas/backups',
  'D:\\backups',
  '',
])('%j is refused as a location', async (place) => {
  await expect(open(place)).rejects.toMatchObject({ code: 'bad_store' });
});

test.each(['s3://key:hunter2@bucket/x', 'sftp://ann:hunter2@vault/x', 'ann:hunter2@vault:/x'])(
  'the password in %s is not shown',
  async (place) => {
    await expect(open(place)).rejects.toThrow(/^bad_store(?!.*hunter2)/);
  },
);

test.each([
  'retail',
  './s3:/bucket/retail',
  'backups/a@b:c',
  'backups//retail',
  'cut-2026-01-31T12:00:00+08:00',
  `/${tmpdir()}/retail`,
])('%s is a folder', (path) => {
  expect(whyNotLocal(path)).toBeNull();
});

test('a folder on a volume that is not mounted is refused', () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'evenkeel-mounts-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const tables = { wanted: join(root, 'fstab'), mounted: join(root, 'mounts') };
  const share = `nas:/backups ${root}/the\\040nas/ nfs nofail 0 0\n`;
  writeFileSync(tables.wanted, `#old ${root}/old nfs\n/dev/a / ext4\n/dev/b none swap\n${share}`);
  writeFileSync(tables.mounted, '/dev/a / ext4 rw 0 0\n');
  mkdirSync(join(root, 'the nas'));
  symlinkSync('the nas', join(root, 'link'));
  const refused = () =>
    ['the nas', 'the nas/retail', 'link/retail', 'the nas 2', 'old'].filter((path) =>
      whyNotLocal(join(root, path), tables)?.includes('is not mounted'),
    );
  expect(refused()).toEqual(['the nas', 'the nas/retail', 'link/retail']);
  writeFileSync(tables.mounted, share, { flag: 'a' });
  expect(refused()).toEqual([]);

  expect(() => assertParentExists(join(root, 'volume/retail'))).toThrow(/^bad_store/);
  expect(() => assertParentExists(join(root, 'retail'))).not.toThrow();
});
