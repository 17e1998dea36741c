import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { expect, it, onTestFinished } from 'vitest';
import { booksFile } from '../../server/books/file/connection.ts';
import { stored } from '../../server/books/testing/old-books.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { conversionFinding } from './conversion.ts';

it('fails for a schema that the start refuses, and only warns of a file that it cannot read', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'evenkeel-conversion-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  mkdirSync(join(dataDir, 'books'));
  const file = booksFile(join(dataDir, 'books'), 1);
  const status = () => conversionFinding({ dataDir, units: 1, server: 1 } as ServerConfig).status;
  writeFileSync(file, stored('13.sqlite.br'));
  expect(status()).toBe('ok');
  new Sqlite(file).exec('CREATE VIEW mine AS SELECT 1').close();
  expect(status()).toBe('fail');
  writeFileSync(file, 'x'.repeat(9_000));
  expect(status()).toBe('warn');
});
