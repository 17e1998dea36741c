import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { OwnCode, ownAccountId, TransferCode } from '../../../bank/basics/chart.ts';
import { parseDay } from '../../../bank/basics/dates.ts';
import { withDay } from '../../../bank/basics/derived-id.ts';
import {
  cutEntry,
  openingEntry,
  timeZoneEntries,
  transferOf,
} from '../../../bank/control-records/entries.ts';
import { id, limitAccountId } from '../../../client/index.ts';
import { formatId } from '../../terminal/parse.ts';
import { openBundle } from '../bundle/bundle.ts';
import { BundleFixture } from '../testing/bundle-fixture.ts';
import { randomBooks } from '../testing/random-books.ts';
import { readStatements } from '../testing/read-statements.ts';
import { recordsFromBundle } from './bank-records.ts';
import { camt053 } from './camt053.ts';
import { type CamtScope, checkCamtScope, indexPostings } from './camt053-scope.ts';

const ALL: CamtScope = { account: null, ledger: null };
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-camt-'));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function written(scope: CamtScope): Promise<string> {
  const bundle = openBundle(folder);
  checkCamtScope(bundle, scope);
  const records = await recordsFromBundle(bundle, async () => {});
  const postings = await indexPostings(bundle, scope, records.days, async () => {});
  return [...camt053(bundle, scope, postings, records)].join('');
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
  it('has a statement per account, whose entries lead from the opening to the closing balance', async () => {
    await fc.assert(
      fc.property(randomBooks(100_000n), async ({ books, from, to }) => {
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

  it('has only one statement if one account is requested', async () => {
    writeOne('EUR', 2, 5n);
    const statements = readStatements(await written({ account: 3n, ledger: null }));
    expect(statements).toMatchObject([{ account: '3', closing: 5n, entries: 1 }]);
    await expect(written({ account: 4n, ledger: null })).rejects.toThrow('has no account 4');
  });

  it('gives each message and each statement a distinct, deterministic id', async () => {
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

  it.each([
    ['minibank-CNY', 2, {}, 'CNY'],
    ['EUR-4', 4, {}, 'EUR'],
    ['minibank', 2, { currency: 'CHF' }, 'CHF'],
  ])('finds the currency of the ledger %s', async (name, scale, asked, currency) => {
    writeOne(name, scale, 5n);
    expect(await written({ ...ALL, ...asked })).toContain(`<Ccy>${currency}</Ccy>`);
  });

  it("refuses a currency that contradicts the ledger's", async () => {
    writeOne('EUR', 2, 5n);
    await expect(written({ ...ALL, currency: 'USD' })).rejects.toThrow('is in EUR, not in USD');
  });

  it("dates an institution's entries by their business day, and corrections by their own", async () => {
    const books = new BundleFixture([1, 2], [{ number: 1, currency: 'CNY', scale: 2 }]);
    const add = (id: bigint, code = 1) => books.addAccount({ id, unit: 2, ledger: 1, code });
    const own = (name: keyof typeof OwnCode) => add(ownAccountId(1, OwnCode[name]), OwnCode[name]);
    const [current, other, corrections] = [add(2n), add(3n), own('corrections')];
    const controlRecords = { debit: own('diary'), credit: own('diaryContra') };
    const first = parseDay('day', '2025-03-01');
    const enter = (entry: Parameters<typeof transferOf>[2]) =>
      books.transfer({ ...transferOf(1, 0n, entry, withDay(id(), entry.page)), ...controlRecords });
    const book = (debit = other, code = 7) =>
      books.transfer({ id: 9n, debit, credit: current, amount: 1n, code, userData32: first + 1 });
    enter(openingEntry(first, false));
    // Another program's transfer on the control records cuts no day.
    const stray = cutEntry(first - 1, { unit: 2, timestamp: 2n ** 62n });
    books.transfer({ ...transferOf(1, 0n, stray, 5n), ...controlRecords });
    for (const day of [first, first + 3]) {
      book();
      const timestamp = books.time;
      book(other, TransferCode.correction);
      enter(cutEntry(day, { unit: 1, timestamp: books.time }));
      enter(cutEntry(day, { unit: 2, timestamp }));
    }
    book(corrections, TransferCode.correction);
    books.write(folder, null, books.cut());
    const xml = await written({ account: 2n, ledger: null });
    expect(xml.match(/(?<=<ValDt>)<\w+>.{10}/g)).toEqual([
      '<Dt>2025-03-01',
      '<Dt>2025-03-04',
      '<Dt>2025-03-04',
      '<Dt>2026-01-01',
      '<Dt>2025-03-02',
    ]);
  });

  it("cuts days at the institution's midnight, and leaves the overdraft limit out", async () => {
    const books = new BundleFixture([1], [{ number: 1, currency: 'CNY', scale: 2 }]);
    const add = (id: bigint, code = 1) => books.addAccount({ id, unit: 1, ledger: 1, code });
    const own = (name: keyof typeof OwnCode) => add(ownAccountId(1, OwnCode[name]), OwnCode[name]);
    const [current, shop, lender] = [add(2n), add(3n), add(limitAccountId(2n))];
    const controlRecords = { debit: own('diary'), credit: own('diaryContra') };
    const day = parseDay('day', '2026-01-02');
    for (const entry of [openingEntry(day - 1, false), ...timeZoneEntries('+08:00')])
      books.transfer({ ...transferOf(1, 0n, entry, withDay(id(), entry.page)), ...controlRecords });
    const book = (time: string, debit: typeof shop, credit: typeof shop, amount: bigint) => {
      books.time = BigInt(Date.parse(`2026-01-${time}+08:00`)) * 1_000_000n;
      books.transfer({ id: amount, debit, credit, amount });
    };
    book('01T12:00', lender, current, 400n);
    book('01T23:59', current, shop, 1n);
    book('02T00:01', current, shop, 20n);
    book('02T12:00', lender, current, 100n);
    book('02T23:59', current, shop, 179n);
    book('03T00:01', current, shop, 7n);
    book('03T00:02', current, lender, 50n);
    books.write(folder, null, books.cut());
    const xml = await written({ account: 2n, ledger: null, from: day, to: day });
    expect(readStatements(xml)).toMatchObject([{ opening: -1n, closing: -200n, entries: 2 }]);
    expect(xml).toContain('<CdtLine><Incl>false</Incl><Amt Ccy="CNY">5.00</Amt></CdtLine>');
    expect(new Set(xml.match(/(?<=<Dt>)[\d-]+/g))).toEqual(new Set(['2026-01-02']));
    await expect(written({ ...ALL, from: day, to: day + 1 })).rejects.toThrow(
      'the bundle is missing part of the days 2026-01-02 to 2026-01-03 in ledger 1',
    );
  });

  it('takes amounts of 18 digits', async () => {
    writeOne('EUR', 2, 10n ** 18n - 1n);
    expect(await written(ALL)).toContain('<Amt Ccy="EUR">9999999999999999.99</Amt>');
  });

  it.each([
    ['more digits', 'EUR', 2, 10n ** 18n, 'need more than 18 digits'],
    ['more decimals', 'BTC', 8, 1n, 'ledger 1 (BTC, 8 decimals)'],
    ['other names', 'points', 0, 1n, 'ledger 1 (points, 0 decimals)'],
    ['other units', 'cents-EUR', 0, 1n, 'name its currency by --currency'],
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
