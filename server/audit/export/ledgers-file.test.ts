import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { LedgersFile, readLedgers } from './ledgers-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-ledgers-'));
afterAll(() => rmSync(folder, { recursive: true }));
const EUR = { ledger: 978, currency: 'EUR', scale: 2 };

it('the ledgers that a server knew are there for exports', () => {
  expect(readLedgers(folder)).toEqual([]);
  const file = new LedgersFile(folder, () => {});
  file.keep([EUR]);
  expect(readLedgers(folder)).toEqual([EUR]);
  file.keep([EUR, { ...EUR, ledger: 1 }]);
  expect(readLedgers(folder)).toHaveLength(2);
});

it('an unwritable folder is logged once, and does not stop the server', () => {
  writeFileSync(join(folder, 'file'), '');
  const told: string[] = [];
  const file = new LedgersFile(join(folder, 'file'), (level) => told.push(level));
  for (let i = 0; i < 3; i += 1) file.keep([EUR]);
  expect(told).toEqual(['warn']);
});
