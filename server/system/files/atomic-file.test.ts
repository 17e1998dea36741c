import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { writeAtomicText } from './atomic-file.ts';

const NAME = 'small.txt';
const TEXT = 'a'.repeat(10_000);

function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'whole-file-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('a file has all of its text', () => {
  const folder = makeFolder();
  writeAtomicText(folder, NAME, TEXT);
  expect(readFileSync(join(folder, NAME), 'utf8')).toBe(TEXT);
});

it('a file that is only partly written is not renamed into place', () => {
  const folder = makeFolder();
  const script = `
    import { writeAtomicText } from ${JSON.stringify(new URL('./atomic-file.ts', import.meta.url))};
    try {
      writeAtomicText(${JSON.stringify(folder)}, '${NAME}', 'a'.repeat(${TEXT.length}));
    } catch (error) {
      console.log(error.code);
    }`;
  // No file may be longer than 4 KiB here, so the system writes only a part, as on a disk that gets
  // full.
  const shell = 'ulimit -f 4 && exec "$0" --input-type=module --eval "$1"';
  const said = execFileSync('bash', ['-c', shell, process.execPath, script], { encoding: 'utf8' });
  expect(readdirSync(folder)).not.toContain(NAME);
  expect(said.trim()).toBe('EFBIG');
});
