import { expect, it } from 'vitest';
import {
  balanceSheet,
  chargeFee,
  closeYear,
  type JournalLine,
  journal,
  openDeposit,
  parseDay,
  profitAndLoss,
  readStatement,
} from '../bank/index.ts';
import { AccountFlag, id, limitAccountId, pending } from '../client/index.ts';
import { FIRST, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const RETAINED = 3100;
const START = parseDay('day', '2023-12-27');

/** Begins five days before the end of 2023. A loan earns 3.00 a day, and savings cost 1.00. */
async function bankAtYearEnd() {
  const terms = [TERMS, { ...SAVINGS, payOut: true }].map((one) => ({
    ...one,
    from: '2023-12-27',
  }));
  const chart = [{ code: RETAINED, name: 'Retained earnings', class: 'equity' }];
  const bank = await newBank(terms, { firstDay: '2023-12-27', chart, timeZone: 'Asia/Shanghai' });
  const loan = await bank.lend(3_000_00n, 2, 20);
  const { party, accountId } = await bank.customer(1_000_00n);
  await openDeposit(bank.institution, {
    party,
    number: 1,
    product: SAVINGS.product,
    amount: 1_000_00n,
  });
  await chargeFee(loan, { id: id(), amount: 7_00n });
  return { ...bank, accountId };
}

const resultOf = (lines: readonly JournalLine[]) =>
  lines
    .filter((line) => line.kind === 'day' && ['income', 'expense'].includes(line.class!))
    .reduce((sum, { change }) => sum - change, 0n);

it("has days that add up to 0 and follow each other, and months that are the profit and loss account's", async () => {
  const { institution, close, work } = await bankAtYearEnd();
  await close(-3);
  await work();
  await close(3);
  expect(await refusal(journal(institution))).toBe('day_not_worked');
  await work();
  expect(await refusal(journal(institution, { to: FIRST + 4 }))).toBe('day_not_closed');
  const { lines } = await journal(institution, { from: START });
  const closing = new Map<number, bigint>();
  for (const line of lines) {
    expect(line.opening).toBe(closing.get(line.code) ?? 0n);
    closing.set(line.code, line.closing);
  }
  for (const day of Map.groupBy(lines, (line) => line.day).values())
    expect(day.reduce((sum, { change }) => sum + change, 0n)).toBe(0n);
  for (const [to, result] of [
    [FIRST - 1, 17_00n],
    [FIRST + 3, 8_00n],
  ] as const) {
    expect(resultOf((await journal(institution, { to })).lines)).toBe(result);
    expect((await profitAndLoss(institution, { to })).result).toBe(result);
  }
});

it("closes a year once, and leaves both years' reports as they were", async () => {
  const { institution, close, work, wrong, balance } = await bankAtYearEnd();
  const end = (code = RETAINED) => closeYear(institution, { year: 2023, code });
  expect(await refusal(end())).toBe('day_not_closed');
  await close(1);
  expect(await refusal(end())).toBe('day_not_worked');
  await work();
  expect(await refusal(end(2010))).toBe('bad_input');
  const before = await profitAndLoss(institution, { to: FIRST - 1 });
  const both = await Promise.all([end(), end()]);
  expect(both).toMatchObject([{ result: 17_00n, bookedOn: FIRST + 2 }, { result: 17_00n }]);
  expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
  expect(await balance(both[0].accountId)).toBe(17_00n);
  await close(3);
  await work();

  expect(await profitAndLoss(institution, { to: FIRST - 1 })).toEqual(before);
  expect((await profitAndLoss(institution)).result).toBe(8_00n);
  expect((await profitAndLoss(institution, { from: START })).result).toBe(25_00n);
  const { lines } = await journal(institution);
  expect(resultOf(lines)).toBe(8_00n);
  expect(lines.find(({ code }) => code === RETAINED)).toMatchObject({
    kind: 'year_end',
    change: -17_00n,
  });
  const { equity, assets, liabilities } = await balanceSheet(institution);
  expect(equity.lines.filter(({ amount }) => amount !== 0n)).toMatchObject([
    { code: RETAINED, amount: 17_00n },
    { kind: 'result', amount: 8_00n },
  ]);
  expect(assets.total).toBe(liabilities.total + equity.total);
  expect(await wrong()).toEqual([]);
});

it('gives a statement by days in pages, without holds, the overdraft limit or ids of the bank', async () => {
  const bank = await newBank();
  const { institution } = bank;
  const ledger = institution.ledger.number;
  const [{ accountId }, other] = [
    await bank.customer(100_00n),
    await bank.customer(0n, 2, 'BAKERY1'),
  ];
  await bank.close(0);
  const limit = {
    id: limitAccountId(accountId),
    ledger,
    code: 8100,
    flags: AccountFlag.creditsMustNotExceedDebits,
  };
  await client.createAccounts([limit]);
  await bank.pay(limit.id, accountId, 500_00n);
  await bank.pay(accountId, other.accountId, 49_99n, { note: { text: 'Cake' } });
  const hold = { id: id(), debitAccountId: accountId, creditAccountId: other.accountId };
  await client.transfer(pending({ ...hold, amount: 10_00n, ledger, code: 99 }));
  await bank.pay(accountId, institution.own('cash'), 250_01n);
  await bank.close(1);
  await bank.pay(accountId, other.accountId, 1_00n);

  const asked = { accountId, from: FIRST + 1, to: FIRST + 1, limit: 1 };
  const first = await readStatement(institution, asked);
  const second = await readStatement(institution, { ...asked, after: first.next! });
  const whole = {
    opening: 100_00n,
    closing: -200_00n,
    overdraftLimit: 500_00n,
    available: 290_00n,
  };
  expect([first, second]).toMatchObject([whole, { ...whole, isFinal: true, next: null }]);
  expect([...first.lines, ...second.lines]).toMatchObject([
    { amount: -49_99n, balance: 50_01n, bookingDay: '2024-01-02', other: { number: 'BAKERY1' } },
    { amount: -250_01n, balance: -200_00n, other: { accountId: null } },
  ]);
});
