import {
  closeSync,
  fstatSync,
  linkSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freeFile } from './free-file.ts';

const MIB = 1 << 20;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-free-'));
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ['is cut back before it is closed', false, 1 * MIB],
  ['stays whole if it has another name', true, 7 * MIB],
])('a removed file %s', async (_, isLinked, leftBytes) => {
  const path = join(folder, 'segment');
  writeFileSync(path, new Uint8Array(7 * MIB));
  const [fd, watching] = [openSync(path, 'r+'), openSync(path, 'r')];
  if (isLinked) linkSync(path, `${path}.kept`);
  rmSync(path);
  await freeFile(fd);
  expect(() => fstatSync(fd)).toThrow('EBADF');
  expect(fstatSync(watching).size).toBe(leftBytes);
  closeSync(watching);
});
