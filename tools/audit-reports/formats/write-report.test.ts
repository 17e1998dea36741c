import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { writeReport } from './write-report.ts';

const LINE = `${'x'.repeat(99)}\n`;
let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-report-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function* lines(count: number, made = { count: 0 }): Generator<string, void, undefined> {
  for (made.count = 1; made.count <= count; made.count += 1) yield LINE;
}

it('buffers little of a long report', async () => {
  const file = join(folder, 'report');
  const made = { count: 0 };
  let pauses = 0;
  await writeReport(lines(10_000, made), file, async (pieces) => {
    expect(made.count).toBe(pieces);
    pauses += 1;
  });
  expect(pauses).toBeGreaterThan(10);
  expect(readFileSync(file, 'utf8')).toBe(LINE.repeat(10_000));
  expect(readdirSync(folder)).toEqual(['report']);
});

it('on failure keeps the older file, and leaves no temporary one', async () => {
  const file = join(folder, 'report');
  writeFileSync(file, 'older');
  const interrupt = () => Promise.reject(new Error('interrupted'));
  await expect(writeReport(lines(10_000), file, interrupt)).rejects.toThrow('interrupted');
  expect(readFileSync(file, 'utf8')).toBe('older');
  expect(readdirSync(folder)).toEqual(['report']);
});

it('does not replace a device or a folder', async () => {
  await expect(writeReport(lines(1), folder, async () => {})).rejects.toThrow('is not a file');
  await expect(writeReport(lines(1), join(folder, 'a', 'b'), async () => {})).rejects.toThrow(
    '-o:',
  );
  expect(existsSync(`${folder}.part`)).toBe(false);
});
