import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { openBundle } from '../bundle/bundle.ts';
import { surveyBundle } from '../bundle/transfers.ts';
import { BundleFixture } from '../testing/bundle-fixture.ts';
import { randomBooks } from '../testing/random-books.ts';
import { readJournal } from '../testing/read-journal.ts';
import { ledgerNames } from './chart.ts';
import { journal } from './journal.ts';

const EUR = { number: 978, currency: 'EUR', scale: 2 };
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-journal-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function written(isRunning = false): Promise<string> {
  const bundle = openBundle(folder);
  const found = await surveyBundle(bundle, async () => {});
  return [...journal(bundle, found, isRunning)].join('');
}

describe('a bundle as a journal', () => {
  it('leads from the opening to the closing balances, whatever was in flight at either end', async () => {
    await fc.assert(
      fc.property(randomBooks(), fc.boolean(), async ({ books, from, to }, isRunning) => {
        books.write(folder, from, to);
        const balances = readJournal(await written(isRunning));
        const sums = new Map<string, bigint>();
        for (const [name, balance] of balances) {
          const id = name.endsWith(':clearing') ? '0' : name.split(':')[2]!;
          sums.set(id, (sums.get(id) ?? 0n) + balance);
        }
        for (const [id, balance] of BundleFixture.balancesOf(to)) {
          expect(sums.get(id < 2n ** 64n ? `${id}` : `0x${id.toString(16)}`) ?? 0n).toBe(balance);
        }
      }),
      { numRuns: 40 },
    );
  });

  it('has a cross-unit transfer once, between its accounts', async () => {
    const books = new BundleFixture([1, 2], [EUR]);
    const alice = books.addAccount({ id: 1n, unit: 1, ledger: 978, code: 10 });
    const bob = books.addAccount({ id: 2n, unit: 2, ledger: 978, code: 20 });
    books.transfer({ id: 5n, debit: alice, credit: bob, amount: 1_250n })();
    books.transfer({ id: 6n, debit: alice, credit: bob, amount: 5n });
    rmSync(folder, { recursive: true });
    books.write(folder, null, books.cut());
    const transactions = (await written()).split('\n\n').slice(1, -1);
    expect(transactions).toEqual([
      '2026-01-01 (7) 5\n    EUR:10:1  12.50 EUR\n    EUR:20:2  -12.50 EUR',
      // The unit of the debit account has not completed this transfer yet.
      '2026-01-01 (7) 6\n    EUR:clearing  0.05 EUR\n    EUR:20:2  -0.05 EUR',
    ]);
  });

  it("has a ledger's name in its accounts, and its currency in the amounts", async () => {
    const bank = { number: 7, currency: 'EUR-4', scale: 4 };
    const books = new BundleFixture([1], [bank, EUR]);
    const [debit, credit] = [1n, 2n].map((id) =>
      books.addAccount({ id, unit: 1, ledger: 7, code: 10 }),
    );
    books.transfer({ id: 5n, debit: debit!, credit: credit!, amount: 1n });
    rmSync(folder, { recursive: true });
    books.write(folder, null, books.cut());
    const text = await written();
    expect(text).toContain('    EUR-4:10:1  0.0001 EUR\n');
    expect(text.match(/^commodity.*/gm)?.at(-1)).toBe('commodity 1000.0000 EUR');
  });
});

describe('names of ledgers', () => {
  const named = (...currencies: string[]) => [
    ...ledgerNames(currencies.map((currency, number) => ({ currency, number, scale: 0 }))).values(),
  ];

  it('are their currencies where that is unambiguous', () => {
    expect(named('EUR', 'bonus_2')).toEqual(['EUR', 'bonus_2']);
    expect(named('EUR', 'EUR')).toEqual(['EUR-0', 'EUR-1']);
    expect(named('a;b', 'a  b', 'a-b')).toEqual(['a-b-0', 'a-b-1', 'a-b-2']);
    // Two currencies under one name would be added up.
    expect(named('a;', 'a--0')).toEqual(['a--0', 'a--0-1']);
  });
});
