import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parseDay } from '../../../bank/index.ts';
import { ACCOUNTS } from './accounts.ts';
import { type Contract, type ContractLayout, readContracts } from './contracts.ts';
import { DEPOSITS } from './deposits.ts';
import { LOANS } from './loans.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-contracts-'));
afterAll(() => rmSync(folder, { recursive: true }));
const FORM = {
  ledger: { number: 978, currency: 'EUR', scale: 2 },
  names: new Map<string, string>(),
  ignored: [],
  product: 1,
  isMinorUnits: false,
};
const HEAD = 'borrower,principal,next_due';
const ROW = '7,5200.00,2026-03-15';
const day = (text: string) => parseDay('day', text);

function read(
  lines: readonly string[],
  more: object = {},
  layout: ContractLayout<Contract> = LOANS,
) {
  const path = join(folder, 'file.csv');
  writeFileSync(path, `${lines.join('\n')}\n`);
  return readContracts(path, layout, { ...FORM, ...more });
}
const withCells = (columns: string, cells: string, more?: object) =>
  read([`${HEAD},${columns}`, `${ROW},${cells}`], more);

describe('a file of loans', () => {
  it.each([
    ['installment', '320.00', { instalment: 320_00n }],
    ['Monthly Payment (EUR)', '320.00', { instalment: 320_00n }],
    ['frequency', 'Weekly', { every: 7, step: 'days' }],
    [
      'arrears_amount,overdueInterest',
      '620.00,80.10',
      { arrears: 620_00n, arrearsInterest: 80_10n },
    ],
    ['Interest rate (%)', '0.5', { fixedRate: 5_000 }],
    ['int_rate', '9.50000 % p.a.', { fixedRate: 95_000 }],
    ['Remaining Term', '36 months', { count: 36 }],
    ['due_day', '15th', { dayOfMonth: 15 }],
    ['method', 'Annuity', { method: 'equal-instalments' }],
    ['Repayment method', 'linear', { method: 'equal-principal' }],
    ['method', 'equal-principal', { method: 'equal-principal' }],
  ])('has %s as %s', async (columns, cells, loan) => {
    expect((await withCells(columns, cells)).rows[0]!.item).toMatchObject(loan);
  });

  it('may name the required columns differently, which is reported', async () => {
    const { rows, notes } = await read(['Customer No.,Outstanding Principal,NextPaymentDate', ROW]);
    expect(rows[0]!.item).toMatchObject({
      party: 7n,
      principal: 5_200_00n,
      nextDue: day('2026-03-15'),
    });
    expect(notes[1]).toContain('"Outstanding Principal" is read as principal');
  });

  it.each(['0000-00-00', '00.00.0000', '0', '1900-01-01', '12/31/9999', '99991231', 'N/A', '-'])(
    'has no day in %s',
    async (cell) => {
      expect((await withCells('arrears_since', cell)).rows[0]!.item).not.toHaveProperty(
        'arrearsSince',
      );
    },
  );

  it.each([
    ['rate', '0.095', 'may be a fraction'],
    ['method', 'bullet', 'write equal-instalments or equal-principal'],
    ['frequency', 'bimonthly', 'column frequency'],
    ['remaining_term,every', '36,quarterly', 'may count months'],
    ['fees', '12.00 CR', 'not a debit'],
  ])('is refused with %s as %s', async (columns, cells, why) => {
    await expect(withCells(columns, cells)).rejects.toThrow(new RegExp(`csv:2: .*${why}`));
  });
});

describe('a column that is not read', () => {
  it.each([
    ['term', '36'],
    ['maturityDate', '2029-03-15'],
    ['rate_type', 'floating'],
    ['outstanding_principal', '4000.00'],
    ['currency', 'USD'],
    ['Mensualité', '320.00'],
    ['Taux', '9'],
    ['Rhythmus', 'quarterly'],
    ['APR', '0'],
    ['Taux', '0.00%'],
    ['is_fixed', 'N'],
    ['bullet', 'Y'],
    ['freq_code', 'Q'],
    ['billing_cycle', 'W'],
    ['curr', 'USD'],
    ['Prolongation', 'ja'],
    ['blocked', 'Y'],
    ['compounding', 'daily'],
    ['dr_cr', 'D'],
    ['Devise', '$'],
    ['remark', 'Frozen by court order'],
  ])('stops the import as %s with %s, until it is ignored', async (name, cell) => {
    const lines = [`${HEAD},${name}`, '6,1.00,2026-03-15,', `${ROW},${cell}`];
    await expect(read(lines)).rejects.toThrow(`--ignore-column '${name}'`);
    expect((await read(lines, { ignored: [name] })).rows).toHaveLength(2);
  });

  it('stops it as the second spelling of a column, and without a name', async () => {
    await expect(withCells('installment,emi,', '1.00,2.00,3.00')).rejects.toThrow("'emi' '6'");
  });

  it('is only reported if it describes the borrower, or is empty', async () => {
    const { notes } = await withCells(
      'Name,branch,loan_id,Date of birth,city,currency,penalty',
      'Ann Lee,12,884213,1980-05-01,Courtenay,EUR,0.00',
    );
    expect(notes).toEqual([expect.stringMatching(/not read: "Name", .*"penalty"$/)]);
  });

  it('may be an ignored one that would otherwise be read, and must exist', async () => {
    const { rows } = await withCells('installment', '320.00', { ignored: ['Installment'] });
    expect(rows[0]!.item).not.toHaveProperty('instalment');
    await expect(withCells('fees', '1.00', { ignored: ['fes'] })).rejects.toThrow(
      'no column "fes"',
    );
  });
});

describe('a total', () => {
  const rows = (...from: number[]) => from.map((i) => `${i},${i}00.00,2026-03-15,${i}.00`);
  const withTotals = (...lines: string[]) => read([`${HEAD},fees`, ...lines]);

  it.each([
    [[...rows(1), 'Total,100.00,,']],
    [
      [
        ...rows(1, 2),
        'Subtotal,300.00,,3.00',
        ...rows(4),
        'Subtotal,400.00,,',
        'Total,700.00,,7.00',
      ],
    ],
    [['Total,300.00,,', ...rows(1, 2)]],
    [[...rows(1, 2), ',300.00,,3.00']],
    [[...rows(1, 2), 'Records,2,,']],
    [[...rows(1, 2), 'Total: 300.00,,,', 'Total as of 10.03.26,,,']],
  ])('may agree with its rows: %j', async (lines) => {
    expect((await withTotals(...lines)).notes.join()).toContain('left out');
  });

  it.each([
    ['Total,300.01,,', 'column principal: the total differs .* 300.00'],
    ['Total,300.00,,4.00', 'column fees: the total differs .* 3.00'],
    ['Total: 1 300.00,,,', 'column principal: the total differs'],
    ['Total,,300.01,', 'column principal: the total differs'],
    ['Records,3,,', 'column principal: the total differs'],
    [',200.00,2026-03-15,', 'the row has no borrower'],
  ])('is refused as %s', async (total, why) => {
    await expect(withTotals(...rows(1, 2), total)).rejects.toThrow(new RegExp(`csv:4: ${why}`));
  });
});

it('reads deposits, with the same checks', async () => {
  const lines = [
    'Member ID;Balance;Start date;Maturity date;Interest rate;Auto renew;Accrued interest',
    '7;10.000,00 CR;15.01.2026;15.01.2027;3,5 %;Y;52,74',
    '8;500,00;01.06.2019;00.00.0000;;N;',
  ];
  expect((await read(lines, {}, DEPOSITS)).rows.map(({ item }) => item)).toEqual([
    {
      ...{ party: 7n, number: 1, product: 1, amount: 10_000_00n, accrued: 52_74n, renew: 'all' },
      ...{
        start: day('2026-01-15'),
        maturity: day('2027-01-15'),
        fixedRate: 35_000,
        isVariable: false,
      },
    },
    {
      party: 8n,
      number: 1,
      product: 1,
      amount: 500_00n,
      start: day('2019-06-01'),
      isVariable: false,
    },
  ]);
  await expect(read([...lines, 'Summe;10.400,00;;;;;'], {}, DEPOSITS)).rejects.toThrow('10500.00');
  await expect(read([...lines, lines[2]!], {}, DEPOSITS)).rejects.toThrow('also in line 3');
});

it.each([
  ['dr_cr', 'D', 'C'],
  ['CdtDbtInd', 'DBIT', 'CRDT'],
  ['S/H', 'S', 'H'],
  ['sign', '-', '+'],
])("reads the side of an account's balance from a column %s", async (name, debit, credit) => {
  const lines = [`customer,balance,${name}`, `7,400.00,${debit}`, `8,50.00,${credit}`, '9,0.00,'];
  const { rows } = await read(lines, {}, ACCOUNTS);
  expect(rows.map(({ item }) => item)).toMatchObject(
    [-400_00n, 50_00n, 0n].map((balance) => ({ balance })),
  );
  await expect(read([...lines, '10,1.00,'], {}, ACCOUNTS)).rejects.toThrow('has no side');
  await expect(read([...lines, `10,-1.00,${debit}`], {}, ACCOUNTS)).rejects.toThrow('a minus and');
});

describe("an account's accrued interest", () => {
  const head = 'customer,balance,limit,Accrued interest';

  it('is a debit, also in the total', async () => {
    const lines = ['7,1000.00 CR,,1.25 DR', '8,50.00 DR,,2.00', '9,5.00,100.00,3.00', '10,5.00,,0'];
    const { rows } = await read([head, ...lines, 'Total,,,6.25'], {}, ACCOUNTS);
    expect(rows.map(({ item }) => item)).toMatchObject(
      [1_25n, 2_00n, 3_00n, 0n].map((accrued) => ({ accrued })),
    );
  });

  it.each([
    ['7,1000.00 CR,,1.25 CR', 'not a debit'],
    ['7,1000.00 DR,2000.00,1.25 CR', 'not a debit'],
    ['7,1000.00,,1.25', 'neither a limit nor a debt'],
    ['7,0.00,0.00,0.0040', 'neither a limit nor a debt'],
  ])('is refused where the customer may have earned it: %s', async (row, why) => {
    await expect(read([head, row], {}, ACCOUNTS)).rejects.toThrow(why);
  });
});

describe('an unread column with two values', () => {
  const withColumn = (name: string, cells: readonly string[]) =>
    read(
      [`customer,balance,${name}`, ...cells.map((cell, i) => `${i + 1},5.00,${cell}`)],
      {},
      ACCOUNTS,
    );

  it.each([
    ['Sperre', ['WAHR', 'FALSCH']],
    ['Frozen', ['.T.', '.F.']],
    ['Gel', ['VRAI', 'FAUX']],
    ['Zárolt', ['IGAZ', 'HAMIS', 'HAMIS']],
    ['Esto', ['kyllä', 'ei', '', 'ei']],
    ['Hold', ['*', '', '']],
    ['Lien code', ['0', '-1', '0']],
    ['Lien code', ['1', '2', '2']],
  ])('stops the import as %s with %j', async (name, cells) => {
    await expect(withColumn(name, cells)).rejects.toThrow(`--ignore-column '${name}'`);
  });

  it.each([
    ['Vorname', ['Ann', 'Bob']],
    ['Vorname', ['Ann', 'Bob', 'Cem', 'Ann']],
    ['Name', ['Lee', 'Lee', 'Kim']],
    ['Gender', ['M', 'F', 'M']],
    ['Land', ['DE', 'DE', 'DE']],
    ['Extra', ['0.00', '', '0.00']],
  ])('is only reported as %s with %j', async (name, cells) => {
    expect((await withColumn(name, cells)).notes.join()).toContain(`not read: "${name}"`);
  });
});
