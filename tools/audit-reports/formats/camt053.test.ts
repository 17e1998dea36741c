import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { formatId } from '../../terminal/parse.ts';
import { openBundle } from '../bundle/bundle.ts';
import { BundleFixture } from '../testing/bundle-fixture.ts';
import { randomBooks } from '../testing/random-books.ts';
import { readStatements } from '../testing/read-statements.ts';
import { camt053 } from './camt053.ts';
import { type CamtScope, checkScope, indexPostings } from './camt053-scope.ts';

const ALL: CamtScope = { account: null, ledger: null };
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-camt-'));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function written(scope: CamtScope): Promise<string> {
  const bundle = openBundle(folder);
  checkScope(bundle, scope);
  const postings = await indexPostings(bundle, scope, async () => {});
  return [...camt053(bundle, scope, postings)].join('');
}

/** Writes books whose last entry is one transfer. `currency` and `scale` belong to ledger 1. */
function writeOne(currency: string, scale: number, amount: bigint): void {
  const books = new BundleFixture([1], [{ number: 1, currency, scale }]);
  const [debit, credit] = [2n, 3n].map((id) =>
    books.addAccount({ id, unit: 1, ledger: 1, code: 1 }),
  );
  const from = books.cut();
  books.transfer({ id: 9n, debit: debit!, credit: credit!, amount });
  books.write(folder, from, books.cut());
}

describe('a bundle as camt.053', () => {
  it('has a statement an account, whose entries lead from one balance to the other', async () => {
    await fc.assert(
      fc.asyncProperty(randomBooks(100_000n), async ({ books, from, to }) => {
        books.write(folder, from, to);
        const opening = BundleFixture.balancesOf(from);
        const closing = BundleFixture.balancesOf(to);
        closing.delete(0n);
        const statements = new Map(
          readStatements(await written(ALL)).map((statement) => [statement.account, statement]),
        );
        expect(statements.size).toBe(closing.size);
        for (const [id, balance] of closing) {
          const statement = statements.get(formatId(id))!;
          const { change, entries } = statement;
          expect(statement).toMatchObject({
            // The owner of an account sees its credits as positive.
            opening: -(opening.get(id) ?? 0n),
            closing: -balance,
            summary: { change, entries },
          });
          expect(statement.opening + change).toBe(statement.closing);
        }
      }),
      { numRuns: 40 },
    );
  });

  it('has one statement alone if asked for one account', async () => {
    writeOne('EUR', 2, 5n);
    const statements = readStatements(await written({ account: 3n, ledger: null }));
    expect(statements).toMatchObject([{ account: '3', closing: 5n, entries: 1 }]);
    await expect(written({ account: 4n, ledger: null })).rejects.toThrow('has no account 4');
  });

  it('gives each message and each statement an identification of its own, the same each time', async () => {
    const scopes = [ALL, { account: 2n, ledger: null }, { account: 3n, ledger: null }];
    const identificationsOf = async () => {
      const texts = await Promise.all(scopes.map(written));
      return texts.map((text) =>
        [...text.matchAll(/<(?:MsgId|Stmt><Id)>([^<]*)/g)].map(([, id]) => id!),
      );
    };
    writeOne('EUR', 2, 5n);
    const [all = [], second = [], third = []] = await identificationsOf();
    expect(await identificationsOf()).toEqual([all, second, third]);
    // The statement of an account is the same in both messages.
    expect([second[1], third[1]]).toEqual(all.slice(1));
    writeOne('CZK', 2, 5n);
    const ids = [...all, second[0], third[0], ...(await identificationsOf())[0]!];
    expect(new Set(ids).size).toBe(8);
    for (const id of ids) expect(id).toMatch(/^[A-Za-z0-9]{1,35}$/);
  });

  it('takes amounts of 18 digits', async () => {
    writeOne('EUR', 2, 10n ** 18n - 1n);
    expect(await written(ALL)).toContain('<Amt Ccy="EUR">9999999999999999.99</Amt>');
  });

  it.each([
    ['more digits', 'EUR', 2, 10n ** 18n, 'need more than 18 digits'],
    ['more decimals', 'BTC', 8, 1n, 'ledger 1 (BTC, 8 decimals)'],
    ['other names', 'points', 0, 1n, 'ledger 1 (points, 0 decimals)'],
  ])('refuses %s than the format has', async (_, currency, scale, amount, message) => {
    writeOne(currency, scale, amount);
    await expect(written(ALL)).rejects.toThrow(message);
  });

  it('refuses entries that do not lead to the closing balance', async () => {
    writeOne('EUR', 2, 5n);
    truncateSync(openBundle(folder).units[0]!.records);
    await expect(written(ALL)).rejects.toThrow('the entries of account 2 do not lead');
  });
});
