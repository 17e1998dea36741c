import fs, { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { SignedSizes } from './signed-sizes.ts';

/**
 * Stands for a disk. A power cut loses everything that was written since the last successful sync.
 * After a failed sync only what is written anew reaches the disk.
 */
const disk = { dirty: false, failing: false, sync: () => {} };
const real = { ...fs };

beforeAll(() => {
  const sync = () => {
    const { dirty, failing } = disk;
    disk.dirty = false;
    if (failing) throw new Error('EIO');
    if (dirty) disk.sync();
  };
  const writeSync = (...args: Parameters<typeof fs.writeSync>) => {
    disk.dirty = true;
    return real.writeSync(...args);
  };
  Object.assign(fs, { writeSync, fsyncSync: sync, fdatasyncSync: sync });
  syncBuiltinESMExports();
});
afterAll(() => {
  const { writeSync, fsyncSync, fdatasyncSync } = real;
  Object.assign(fs, { writeSync, fsyncSync, fdatasyncSync });
  syncBuiltinESMExports();
});

let file: string;
let durable: string;
beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-sizes-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  [file, durable] = [join(folder, 'signed-sizes'), join(folder, 'durable')];
  Object.assign(disk, { dirty: false, failing: false, sync: () => copyFileSync(file, durable) });
});

function afterPowerCut(): number {
  const sizes = new SignedSizes(durable, 2);
  onTestFinished(() => sizes.close());
  return sizes.of(1);
}

const HEADS = [{ log: 1, size: 7 }];

it('a size whose sync failed is written again before anything is signed', () => {
  const sizes = new SignedSizes(file, 2);
  disk.failing = true;
  expect(() => sizes.raise(HEADS)).toThrow('EIO');
  disk.failing = false;
  sizes.raise(HEADS);
  sizes.close();
  expect(afterPowerCut()).toBe(7);
});

it('the next process rewrites the sizes, because what it reads may not be on disk', () => {
  const sizes = new SignedSizes(file, 2);
  disk.failing = true;
  expect(() => sizes.raise(HEADS)).toThrow('EIO');
  sizes.close();
  disk.failing = false;
  const next = new SignedSizes(file, 2);
  next.raise(HEADS);
  next.close();
  expect(afterPowerCut()).toBe(7);
});
