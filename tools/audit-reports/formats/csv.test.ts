import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { parseId } from '../../terminal/parse.ts';
import { openBundle } from '../bundle/bundle.ts';
import { surveyBundle } from '../bundle/transfers.ts';
import { BundleFixture } from '../testing/bundle-fixture.ts';
import { randomBooks } from '../testing/random-books.ts';
import { csv } from './csv.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-csv-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function rowsOf(): Promise<Record<string, string>[]> {
  const bundle = openBundle(folder);
  const text = [...csv(bundle, await surveyBundle(bundle, async () => {}))].join('');
  expect(text).toMatch(/\r\n$/);
  const [header = [], ...rows] = text
    .slice(0, -2)
    .split('\r\n')
    .map((line) => line.split(','));
  return rows.map((row) => Object.fromEntries(header.map((name, i) => [name, row[i] ?? ''])));
}

it('has a row per transfer, and its posted amounts add up to the change of every balance', async () => {
  await fc.assert(
    fc.property(randomBooks(), async ({ books, from, to }) => {
      books.write(folder, from, to);
      const rows = await rowsOf();
      expect(new Set(rows.map(({ id }) => id)).size).toBe(rows.length);
      const balances = BundleFixture.balancesOf(from);
      const add = (id: string, minor: bigint) => {
        const account = parseId('id', id);
        balances.set(account, (balances.get(account) ?? 0n) + minor);
      };
      for (const { moves, posted = '', debit_account = '', credit_account = '' } of rows) {
        if (moves !== 'credit') add(debit_account, BigInt(posted));
        if (moves !== 'debit') add(credit_account, -BigInt(posted));
      }
      // The rest of the money is on its way between units.
      balances.delete(0n);
      const expected = BundleFixture.balancesOf(to);
      expected.delete(0n);
      expect(balances).toEqual(expected);
    }),
    { numRuns: 40 },
  );
});

it.each([
  ['a,"b"', '"a,""b"""'],
  ["=cmd|'/c calc'!A0", "'=cmd|'/c calc'!A0"],
  ['@SUM(1,2)', '"\'@SUM(1,2)"'],
])(
  'writes the name %s so that it neither breaks a row nor runs in a spreadsheet',
  async (currency, text) => {
    const ledger = { number: 7, currency, scale: 3 };
    const books = new BundleFixture([1], [ledger]);
    const [a, b] = [1n, 2n].map((id) => books.addAccount({ id, unit: 1, ledger: 7, code: 1 }));
    books.transfer({ id: 3n, debit: a!, credit: b!, amount: 2n ** 128n - 1n });
    rmSync(folder, { recursive: true });
    books.write(folder, null, books.cut());
    const bundle = openBundle(folder);
    const [, row] = [...csv(bundle, await surveyBundle(bundle, async () => {}))];
    expect(row).toContain(`,7,${text},3,340282366920938463463374607431768211455,`);
  },
);

it('writes ids so that a spreadsheet, which keeps 15 digits of a number, changes none', async () => {
  const ids = [1n, 10n ** 15n - 1n, 10n ** 15n, 4_774_183_164_085_141_504n, 2n ** 128n - 1n];
  const books = new BundleFixture([1], [{ number: 7, currency: 'EUR', scale: 2 }]);
  const accounts = ids.map((id) => books.addAccount({ id, unit: 1, ledger: 7, code: 1 }));
  accounts.forEach((credit, i) => {
    books.transfer({ id: ids[i]! - 1n, debit: accounts.at(i - 1)!, credit, amount: 1n });
  });
  rmSync(folder, { recursive: true });
  books.write(folder, null, books.cut());
  const opened = (cell: string) =>
    BigInt(/^\d+$/.test(cell) ? Number(Number(cell).toPrecision(15)) : cell);
  const rows = await rowsOf();
  expect(rows.map(({ credit_account = '' }) => opened(credit_account))).toEqual(ids);
  expect(rows.map(({ id = '' }) => BigInt(id))).toEqual(ids.map((id) => id - 1n));
});

it('has the currency of a ledger that is not named after it', async () => {
  const books = new BundleFixture(
    [1],
    [{ number: 7, currency: 'bank', scale: 2, currencyCode: 'EUR' }],
  );
  const [debit, credit] = [2n, 3n].map((id) =>
    books.addAccount({ id, unit: 1, ledger: 7, code: 1 }),
  );
  books.transfer({ id: 9n, debit: debit!, credit: credit!, amount: 5n });
  rmSync(folder, { recursive: true });
  books.write(folder, null, books.cut());
  expect(await rowsOf()).toMatchObject([{ ledger: '7', currency: 'EUR' }]);
});
