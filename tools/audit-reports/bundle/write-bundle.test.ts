import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { writeBundle } from './write-bundle.ts';

const root = mkdtempSync(join(tmpdir(), 'evenkeel-write-bundle-'));
afterAll(() => rmSync(root, { recursive: true }));

async function* pieces(...paths: readonly (string | Error)[]): AsyncGenerator<BundlePart> {
  for (const path of paths) {
    if (path instanceof Error) throw path;
    await Promise.resolve();
    yield { path, bytes: Buffer.from(path.slice(0, 1)) };
  }
}

const write = (name: string, ...paths: readonly (string | Error)[]) =>
  writeBundle(join(root, name), pieces(...paths), () => {});

describe('a bundle that arrives in chunks', () => {
  it('is assembled, however the chunks of its files alternate', async () => {
    const paths = ['unit-1/a', 'unit-1/b', 'unit-1/a', 'unit-1/a', 'c', 'MANIFEST'];
    expect(await write('new/folder', ...paths)).toEqual({ files: 4, bytes: 6 });
    expect(readFileSync(join(root, 'new/folder/unit-1/a'), 'utf8')).toBe('uuu');
  });

  it.each<[string, RegExp, ...(string | Error)[]]>([
    ['breaks off', /connection lost/, 'a', 'unit-1/b', new Error('connection lost')],
    ['ends too early', /before MANIFEST/, 'a', 'unit-1/b'],
    ['reaches for files beside it', /not a valid file name/, 'a', 'unit-1/b', '../policy.txt'],
    ['reaches for others', /is not a valid file name in a bundle/, 'a', '/etc/passwd'],
    ['hides a file', /is not a valid file name in a bundle/, 'a', 'unit-1/..'],
  ])('leaves nothing if it %s', async (name, reason, ...paths) => {
    await expect(write(name, ...paths)).rejects.toThrow(reason);
    expect(existsSync(join(root, name))).toBe(false);
    mkdirSync(join(root, name));
    await expect(write(name, ...paths)).rejects.toThrow(reason);
    expect(readdirSync(join(root, name))).toEqual([]);
  });

  it('refuses a folder that is not empty, and a file', async () => {
    await write('taken', 'MANIFEST');
    await expect(write('taken', 'MANIFEST')).rejects.toThrow(/not empty/);
    await expect(write('taken/MANIFEST', 'MANIFEST')).rejects.toThrow(/can't be a bundle's folder/);
    expect(readdirSync(join(root, 'taken'))).toEqual(['MANIFEST']);
  });

  it.runIf(existsSync('/proc/self'))('refuses a folder that cannot be created', async () => {
    const made = writeBundle('/proc/evenkeel-bundle', pieces('MANIFEST'), () => {});
    await expect(made).rejects.toThrow(/can't be a bundle's folder/);
  });
});
