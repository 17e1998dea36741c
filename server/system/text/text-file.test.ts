import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadSmallFile, normalizeText, readJsonFile, readTextFile } from './text-file.ts';

const TEXT = '{\n  "zone": "Zürich"\n}\n';
const utf16 = Buffer.from(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`, 'utf16le');

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-text-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

function read(bytes: string | Buffer): string {
  const path = join(folder, 'text');
  writeFileSync(path, bytes);
  return readTextFile(path);
}

test.each([
  ['as it is', TEXT],
  ['by Notepad', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`],
  ['by an old Mac program', TEXT.replaceAll('\n', '\r')],
  ['by PowerShell, as UTF-16', utf16],
  ['as UTF-16 with the high byte first', Buffer.from(utf16).swap16()],
] as const)('a text is the same saved %s', (_, bytes) => {
  expect(read(bytes)).toBe(TEXT);
});

test('a carriage return inside a line stays there', () => {
  expect(normalizeText(Buffer.from('a\rb\r\nc\n')).toString()).toBe('a\rb\nc\n');
});

test('nothing is lost of an empty file, a lone byte-order mark or an unterminated last line', () => {
  expect([read(''), read('\ufeff'), read('a\r\nb')]).toEqual(['', '', 'a\nb']);
});

test('text in another encoding is refused with its line, never read as other letters', () => {
  expect(() => read(Buffer.from(TEXT, 'latin1'))).toThrow(
    /line 2 is not UTF-8 text: save it as UTF-8/,
  );
});

test('a file above the limit is refused, and so is a device that never ends', async () => {
  const limit = 4 * 2 ** 20;
  const refusal = 'it is larger than 4 MiB';
  expect(read(Buffer.alloc(limit, ' '))).toHaveLength(limit);
  expect(await loadSmallFile(join(folder, 'text'))).toHaveLength(limit);
  expect(() => read(Buffer.alloc(limit + 1, '['))).toThrow(refusal);
  expect(() => readJsonFile('/dev/zero')).toThrow(refusal);
  await expect(loadSmallFile('/dev/zero')).rejects.toThrow(refusal);
});

test('a JSON file with a key given twice is refused with its line, however it is saved', () => {
  read(Buffer.from('\ufeff{\r"dataDir": "a",\r"dataDir": "b"}', 'utf16le'));
  expect(() => readJsonFile(join(folder, 'text'))).toThrow('line 3: the key "dataDir" is given');
});
