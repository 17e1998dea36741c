import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { encryptionFinding } from './encryption.ts';

test.each([
  ['luks', 'ok'],
  ['mapper-link', 'ok'],
  ['lvm-on-luks', 'ok'],
  ['p1', 'ok'],
  ['lvm-half-on-luks', 'warn'],
  ['verity', 'warn'],
  ['disk', 'warn'],
  ['unknown', 'warn'],
])('a data folder on the device %s is %s', (source, status) => {
  const devices = mkdtempSync(join(tmpdir(), 'evenkeel-sysfs-'));
  onTestFinished(() => rmSync(devices, { recursive: true }));
  const add = (name: string, id: string | null, ...parts: string[]) => {
    mkdirSync(join(devices, name, 'slaves'), { recursive: true });
    for (const part of parts) symlinkSync(join(devices, part), join(devices, name, 'slaves', part));
    if (id === null) return;
    mkdirSync(join(devices, name, 'dm'));
    writeFileSync(join(devices, name, 'dm/uuid'), `${id}\n`);
  };
  add('disk', null);
  add('luks', 'CRYPT-LUKS2-0123-data', 'disk');
  add('verity', 'CRYPT-VERITY-0123-data', 'disk');
  add('lvm-on-luks', 'LVM-0123', 'luks');
  add('lvm-half-on-luks', 'LVM-4567', 'luks', 'disk');
  mkdirSync(join(devices, 'luks/p1'));
  writeFileSync(join(devices, 'luks/p1/partition'), '1\n');
  symlinkSync('luks/p1', join(devices, 'p1'));
  symlinkSync('luks', join(devices, 'mapper-link'));
  const mounted = join(devices, 'mounts');
  writeFileSync(mounted, `${devices}/luks / ext4\n${devices}/${source} /books xfs\n`);
  expect(encryptionFinding('/books/data', { mounted, devices }).status).toBe(status);
});
