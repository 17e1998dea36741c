import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MisuseError } from '../../terminal/exit.ts';
import { BundleFixture } from '../testing/bundle-fixture.ts';
import { openBundle } from './bundle.ts';
import { surveyBundle } from './transfers.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-bundle-'));
  const books = new BundleFixture([1, 2], [{ number: 978, currency: 'EUR', scale: 2 }]);
  books.write(folder, null, books.cut());
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Puts other values into bundle.json. */
function change(values: Readonly<Record<string, unknown>>): void {
  const path = join(folder, 'bundle.json');
  const form = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
  writeFileSync(path, JSON.stringify({ ...form, ...values }));
}

async function messageOf(read: () => unknown): Promise<string> {
  try {
    await read();
  } catch (error) {
    expect(error).toBeInstanceOf(MisuseError);
    return (error as Error).message;
  }
  return '';
}

describe('a folder that is not a bundle for reports', () => {
  it.each([
    ['a later version', { version: 6 }, 'version'],
    ['a proof of one balance', { scope: { kind: 'balance' } }, 'has no entries'],
    ['a cluster over two lines', { cluster: 'a\n2026-01-01' }, 'cluster'],
    [
      'a currency of other decimals',
      { ledgers: [{ ledger: 978, currency: 'EUR', scale: 3 }] },
      'ledgers',
    ],
    ['a unit by another path', { units: [{ unit: '../1', fromTime: '0', toTime: '1' }] }, 'units'],
  ])('%s', async (_, values, message) => {
    expect(await messageOf(() => openBundle(folder))).toBe('');
    change(values);
    expect(await messageOf(() => openBundle(folder))).toContain(message);
  });

  it('an empty one', async () => {
    rmSync(join(folder, 'bundle.json'));
    expect(await messageOf(() => openBundle(folder))).toContain('this is not a bundle');
  });

  it('one with files that are cut short or missing', async () => {
    const read = () => surveyBundle(openBundle(folder), async () => {});
    const records = join(folder, 'unit-2', 'records.bin');
    appendFileSync(records, 'x');
    expect(await messageOf(read)).toContain(
      'records.bin: 1 bytes are not a whole number of 176-byte rows',
    );
    rmSync(records);
    expect(await messageOf(read)).toContain('is missing a file');
  });
});
