import { expect, it } from 'vitest';
import { balanceEntry, closedEntry, cutEntry } from '../bank/control-records/entries.ts';
import {
  balanceSheet,
  chargeFee,
  chartOf,
  openInstitution,
  parseCharter,
  parseDay,
  profitAndLoss,
  type ReportSection,
} from '../bank/index.ts';
import { accountId, currencyOf, id } from '../client/index.ts';
import { FIRST, refusal, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const CHART = [
  { code: 3000, name: '股本 <script>', class: 'equity' },
  { code: 6000, name: '=1+1', class: 'expense' },
];

const amounts = ({ lines }: ReportSection) =>
  Object.fromEntries(lines.map(({ code, kind, amount }) => [code ?? kind, amount]));

it('gives institutions one currency, once', async () => {
  const [first, second] = [await newBank([TERMS], { currency: 'cny' }), await newBank()];
  const reopen = (fields: object) =>
    openInstitution(client, parseCharter({ ...second.file, ...fields }));
  await expect(reopen({ currency: 'JPY' })).rejects.toThrow(
    'currency_code: JPY has 0 decimal places',
  );
  await expect(reopen({ currency: 'ABC' })).rejects.toThrow('currency_code: must be a currency');
  await reopen({ currency: 'CNY' });
  await reopen({});
  await expect(reopen({ currency: 'USD' })).rejects.toThrow('ledger_differs');
  const named = { number: 5, currency: 'other-EUR', scale: 2, currencyCode: 'USD' };
  await expect(client.createLedger(named)).rejects.toThrow('stands for EUR');
  for (const ledgers of [await client.ledgers(), (await client.topology()).ledgers]) {
    const own = ledgers.filter(({ number }) =>
      [first.file.ledger, second.file.ledger].includes(number),
    );
    expect(own.map(currencyOf)).toEqual(['CNY', 'CNY']);
    expect(ledgers[0]).not.toHaveProperty('currencyCode');
  }
});

it('corrects a chart, and refuses one that is wrong', async () => {
  const { file, institution } = await newBank([TERMS], { chart: CHART });
  const reopen = async (chart: object[]) =>
    (await openInstitution(client, parseCharter({ ...file, chart }))).chartedCodes;
  const cash = { code: 1010, name: '现金', class: 'asset' };
  const rent = { code: 6000, name: 'Rent', class: 'asset' };
  expect([await reopen(CHART), await reopen([cash, rent])]).toEqual([0, 2]);
  const chart = await chartOf(institution);
  expect([1010, 3000, 6000].map((code) => chart.get(code))).toEqual([cash, CHART[0], rent]);
  await expect(reopen([{ ...cash, class: 'memo' }])).rejects.toThrow('chart.0.class');
  await expect(reopen([rent, rent])).rejects.toThrow('chart.1.code');
  await expect(reopen([{ ...rent, name: 'a\n\x1b[31m' }])).rejects.toThrow('chart.0.name');
});

it('reports what was booked, with the interest of each day, across the end of a year', async () => {
  const firstDay = '2023-12-30';
  const { institution, close, work, lend, wrong } = await newBank([{ ...TERMS, from: firstDay }], {
    firstDay,
    chart: CHART,
  });
  const ledger = institution.ledger.number;
  const [capital, rent, other] = [accountId(), accountId(), accountId()];
  const codes = new Map([
    [capital, 3000],
    [rent, 6000],
    [other, 7777],
  ]);
  await client.createAccounts([...codes].map(([id, code]) => ({ id, code, ledger })));
  const cash = institution.own('cash');
  const book = (debitAccountId: bigint, creditAccountId: bigint, amount: bigint) =>
    client.transfer({ id: id(), debitAccountId, creditAccountId, amount, ledger, code: 1 });
  expect(await refusal(balanceSheet(institution))).toBe('day_not_closed');

  // 1,000.00 cost 1.00 a day, from 30 December on, and 2,000.00 more from 2 January on.
  await book(cash, capital, 9_000_00n);
  const loan = await lend(1_000_00n);
  await close(-1);
  await work();
  await chargeFee(loan, { id: id(), amount: 15_00n });
  await book(rent, cash, 40_00n);
  await close(0);
  await lend(2_000_00n, 2);
  await book(cash, other, 7_00n);
  await book(institution.own('granted'), cash, 3_00n);
  await close(1);
  const early = await profitAndLoss(institution);
  expect([early.isInterestBooked, early.result]).toEqual([false, -25_00n]);
  await work();
  await close(2);
  await work();

  const sheet = await balanceSheet(institution, FIRST + 1);
  expect(sheet.isInterestBooked).toBe(true);
  expect([sheet.assets, sheet.liabilities, sheet.equity, sheet.memo].map(amounts)).toEqual([
    { 1010: 8_964_00n, 1110: 3_000_00n, 1130: 15_00n, 1190: 6_00n, memo_difference: 3_00n },
    { 2010: 3_000_00n, 7777: 7_00n },
    { 3000: 9_000_00n, earlier_results: 2_00n, result: -21_00n },
    { 9010: -7_000_00n, 9020: 7_003_00n },
  ]);
  for (let day = FIRST - 2; day <= FIRST + 2; day += 1) {
    const { assets, liabilities, equity } = await balanceSheet(institution, day);
    expect(assets.total).toBe(liabilities.total + equity.total);
  }
  const year = await profitAndLoss(institution);
  expect(year).toMatchObject({ from: FIRST, to: FIRST + 2, result: -18_00n });
  expect([year.income, year.expenses, year.unclassified].map(amounts)).toEqual([
    { 4010: 7_00n, 4020: 15_00n },
    { 6000: 40_00n },
    { 7777: 7_00n },
  ]);
  const days = [-2, -1, 0, 1, 2].map((i) =>
    profitAndLoss(institution, { from: FIRST + i, to: FIRST + i }),
  );
  expect((await Promise.all(days)).map(({ result }) => result)).toEqual([
    1_00n,
    1_00n,
    -24_00n,
    3_00n,
    3_00n,
  ]);
  expect(await profitAndLoss(institution, { to: FIRST - 1 })).toMatchObject({
    from: parseDay('day', firstDay),
    result: 2_00n,
  });
  expect(await refusal(balanceSheet(institution, FIRST + 3))).toBe('day_not_closed');
  expect(await refusal(profitAndLoss(institution, { from: FIRST + 1, to: FIRST }))).toBe(
    'bad_input',
  );
  expect(await wrong()).toEqual([]);
});

it('shows money between units on a line of its own', async () => {
  const { institution } = await newBank([]);
  const balances = [
    { code: 0, balance: -5n },
    { code: 1010, balance: 5n },
  ];
  await institution.fixOpening(FIRST);
  await institution.controlRecords.enter(FIRST, 'the close', [
    closedEntry(FIRST, FIRST, 1),
    ...institution.units.map((unit) => cutEntry(FIRST, { unit, timestamp: 1n })),
    ...balances.map((one) => balanceEntry(FIRST, one)),
  ]);
  const { assets, liabilities, equity } = await balanceSheet(institution);
  expect([assets, liabilities, equity].map(amounts)).toEqual([
    { 1010: 5n },
    { between_units: 5n },
    { result: 0n },
  ]);
});
