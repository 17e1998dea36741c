import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockFile } from './lock-file.ts';

test.each([0, 300, 8_192])(
  'a file with %i bytes of garbage is locked by one at a time',
  (bytes) => {
    const folder = mkdtempSync(join(tmpdir(), 'evenkeel-lock-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'lock');
    writeFileSync(file, Buffer.alloc(bytes, 0x77));
    const first = lockFile(file, 0);
    expect(() => lockFile(file, 0)).toThrow('locked');
    first.close();
    lockFile(file, 0).close();
  },
);
