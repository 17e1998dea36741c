import { expect, onTestFinished, test } from 'vitest';
import { Worksheet } from './worksheet.ts';

const LARGEST = 2n ** 128n - 1n;

function sheetOf(...rows: (readonly [account: bigint, day: number, balance: bigint])[]): Worksheet {
  const sheet = new Worksheet();
  onTestFinished(() => sheet.close());
  rows.forEach(([account, day, balance], i) => {
    sheet.addBalance({ account, day, balance, file: 0, line: i + 1 });
  });
  sheet.sort();
  return sheet;
}

test('balances are ordered by account and day, and a repeated row appears once', () => {
  const sheet = sheetOf(
    [16n, 2, 5n],
    [LARGEST, 1, -LARGEST],
    [9n, 3, 1n],
    [16n, 1, 4n],
    [16n, 2, 5n],
  );
  const accounts = [...sheet.accounts()];
  expect(accounts.map((rows) => rows.map(({ line }) => line))).toEqual([[3], [4, 1], [2]]);
  expect(accounts[2]).toMatchObject([{ account: LARGEST, balance: -LARGEST }]);
  expect([sheet.contradiction(), sheet.span()]).toEqual([null, { firstDay: 1, lastDay: 3 }]);
});

test('two balances of one account and day are found with their lines', () => {
  const sheet = sheetOf([1n, 1, 9n], [2n, 1, 7n], [2n, 1, 7n], [2n, 2, 8n], [2n, 1, 6n]);
  expect(sheet.contradiction()).toMatchObject([{ line: 2 }, { line: 5 }]);
});

test("the ledger's accounts are found by their numbers, and so are those without a balance", () => {
  const sheet = sheetOf([1n, 1, 0n]);
  sheet.addAccount(1n, 10n);
  sheet.addAccount(1n, LARGEST);
  sheet.addAccount(2n, 20n);
  expect([sheet.idsOf(1n), sheet.idsOf(3n)]).toEqual([[10n, LARGEST], []]);
  expect([...sheet.unlisted()]).toEqual([{ account: 2n, id: 20n }]);
});
