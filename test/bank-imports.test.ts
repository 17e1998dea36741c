// A bank moves in by the commands, from files as other cores export them.
import { describe, expect, it } from 'vitest';
import {
  balanceSheet,
  creditAsOf,
  Deposit,
  depositStandingOf,
  draw,
  importAccounts,
  Loan,
  LoanImport,
  listPositions,
  openInstalmentLoan,
  overdraftOf,
  readStatement,
  resolveNames,
  standingOf,
} from '../bank/index.ts';
import { id } from '../client/index.ts';
import { commandsOn } from './bank-commands.ts';
import { startOverdraftBanks } from './bank-overdrafts-setup.ts';
import { FIRST, MIGRATION, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, addresses, newBank } = await startBanks();
const guarded = await startOverdraftBanks();
const { run, save } = commandsOn(addresses);
const IBAN = 'DE89370400440532013000';

async function bankOf(
  terms: { from: string; [name: string]: unknown }[] = [TERMS, SAVINGS],
  firstDay = '2024-01-20',
) {
  const bank = await newBank(
    terms.map((one) => (one.from < firstDay ? { ...one, from: firstDay } : one)),
    { firstDay, chart: [MIGRATION] },
  );
  const { institution } = bank;
  const { number: ledger } = institution.ledger;
  const importing = (noun: string, flags: string, ...lines: string[]) =>
    run(
      `${noun} import ${save(`${ledger}.csv`, ...lines)} --against 2990 --institution ${ledger} ${flags}`.trim(),
    );
  const imported = async (...all: Parameters<typeof importing>) => {
    const { code, text } = await importing(...all);
    expect(code, text).toBe(0);
    return text;
  };
  const account = (party: bigint) => overdraftOf(institution, party);
  const deposit = async (party: bigint, number = 1) =>
    depositStandingOf(await Deposit.load(institution, party, number));
  const spend = async (party: bigint, amount: bigint) =>
    bank.pay((await account(party)).accountId, institution.own('cash'), amount);
  return { ...bank, ledger, importing, imported, account, deposit, spend };
}

describe('current accounts', () => {
  it('come with their IBANs, balances, limits, interest, arrears and blocks, once', async () => {
    const bank = await bankOf();
    const file = [
      'Customer No;Current Balance;IBAN;Overdraft Limit;Accrued Interest;Over limit since;Blocked;Blocked amount;Name',
      `1;1.500,00;${IBAN};;;;N;;Ann`,
      '2;1.000,00-;;2.000,00;19,0050;;N;;Bob',
      '3;-500,00;;100,00;0;10.12.2023;N;;Cem',
      '4;800,00;;;;;Y;;Dee',
      '5;800,00;;;;;N;700,00;Eve',
    ];
    expect(await bank.imported('account', '', ...file)).toMatch(
      /balances +1,600.00.*2 accounts will be blocked.*5 accounts imported/s,
    );
    expect(await bank.imported('account', '', ...file)).toContain(
      '0 accounts imported, and 5 before',
    );
    const columns = ['--account-column', 'Customer No', '--balance-column', 'Current Balance'];
    const compare = `compare ${bank.ledger}.csv --ledger ${bank.ledger} --number-in party --code 2010`;
    expect((await run(`${compare} --day now`, ...columns)).text).toContain(
      'up to now\nok: 5 accounts agree',
    );
    const { accountId } = await bank.account(1n);
    expect(await resolveNames(client, [IBAN], { ledger: bank.ledger })).toMatchObject([
      [{ accountId }],
    ]);
    expect(await bank.account(2n)).toMatchObject({
      balance: -1_000_00n,
      limit: 2_000_00n,
      interest: 19_00n,
    });
    expect(await bank.account(3n)).toMatchObject({ daysPastDue: 41, due: 400_00n });
    expect([
      await bank.spend(4n, 1n),
      await bank.spend(5n, 100_01n),
      await bank.spend(5n, 100_00n),
    ]).toEqual(['debit_account_blocked', 'exceeds_credits', 'created']);
    await bank.liveThrough(30);
    expect(await bank.account(2n)).toMatchObject({ balance: -1_031_00n, interest: 0n });
    const { liabilities } = await balanceSheet(bank.institution);
    expect(liabilities.lines.find(({ code }) => code === 2010)?.amount).toBe(3_000_00n);
    const statement = await readStatement(bank.institution, {
      accountId,
      from: FIRST + 19,
      limit: 9,
    });
    expect(
      JSON.stringify(statement, (_, value) => (typeof value === 'bigint' ? '' : value)),
    ).toContain('Balance brought forward');
    const changed = await bank.importing('account', '', 'customer,balance', '6,1.00', '1,1500.01');
    expect(changed.text).toMatch(/:3: .*was imported with other values/);
    await expect(bank.account(6n)).rejects.toThrow('no current account');
  });

  it('as of an earlier day bear the interest since then', async () => {
    const bank = await bankOf();
    await bank.liveThrough(23);
    await bank.imported(
      'account',
      '--as-of 2024-01-20',
      'customer,balance,limit',
      '1,-1000.00,1000.00',
    );
    expect(await bank.account(1n)).toMatchObject({ interest: 5_00n });
    await bank.liveThrough(30);
    expect(await bank.account(1n)).toMatchObject({ balance: -1_012_00n });
  });

  it('take no credit as of a day before their import was booked', async () => {
    const bank = await bankOf();
    await bank.liveThrough(23);
    await bank.imported(
      'account',
      '--as-of 2024-01-22',
      'customer,balance,limit',
      '1,-2000.00,2000.00',
    );
    await bank.liveThrough(25);
    const { accountId } = await bank.account(1n);
    const credit = (day: number) =>
      creditAsOf(bank.institution, {
        id: id(),
        accountId,
        amount: 2_000_00n,
        valueDay: FIRST + day,
      });
    await expect(credit(23)).rejects.toThrow('value-day: must be from 2024-01-25');
    await credit(24);
    // What remains is the interest of the 3 days before the import.
    expect(await bank.account(1n)).toMatchObject({ balance: 0n, interest: 6_00n });
  });

  it.each([
    [/Frozen.*--ignore-column/, 'customer,balance,Frozen', '1,5.00,N'],
    [/Sperre/, 'customer,balance,Sperre', '1,5.00,ja', '2,5.00,'],
    [/Lien code/, 'customer,balance,Lien code', '1,5.00,0', '2,5.00,1'],
    [/Account.*USD/, 'customer,balance,Account', '1,5.00,USD'],
    [/Remark.*Deceased/, 'customer,balance,Remark', '1,5.00,likes tea', '2,5.00,Deceased'],
    [/arrears_since/, 'customer,balance,limit', '1,-5.00,4.00'],
    [/--customer-prefix 'C'/, 'customer,balance', 'C001,5.00'],
    [/also in line 2.*one current account/, 'customer,balance', '1,5.00', '1,6.00'],
    [
      /also in line 2.*one account/,
      'customer,balance,iban',
      `1,5.00,${IBAN}`,
      `2,6.00,${IBAN.toLowerCase()}`,
    ],
    [/check digits/, 'customer,balance,iban', '1,5.00,DE89370400440532013001'],
  ])('are refused with %s', async (expected, ...lines) => {
    const bank = await bankOf();
    const { code, text } = await bank.importing('account', '', ...(lines as string[]));
    expect([code > 0, text]).toEqual([true, expect.stringMatching(expected)]);
    await expect(bank.account(1n)).rejects.toThrow('no current account');
  });

  it('need the role compliance for blocks, and only lender for a debt', async () => {
    const { ledger, institution } = await guarded.bankOf();
    const shared = { ledger, against: 1010 };
    const frozen = [{ customer: 1n, balance: 5n, blocks: { sides: 'debits' } }];
    await expect(
      guarded.clerk.bank.importAccounts({ ...shared, accounts: frozen }),
    ).rejects.toThrow('compliance');
    expect(await overdraftOf(institution, 1n)).toMatchObject({ balance: 0n });
    expect(await guarded.client.bank.importAccounts({ ...shared, accounts: frozen })).toMatchObject(
      { status: 'created' },
    );
    const accounts = [{ customer: 2n, balance: -5n, arrearsSinceDay: '2024-01-02' }];
    expect(await guarded.clerk.bank.importAccounts({ ...shared, accounts })).toMatchObject({
      status: 'created',
    });
    const again = await importAccounts(
      institution,
      [{ party: 2n, balance: -5n, arrearsSince: FIRST + 1 }],
      shared,
    );
    expect(again).toMatchObject([{ isNew: false }]);
  });
});

describe('deposits', () => {
  const lower = { ...SAVINGS, from: '2024-01-21', rate: '18%' };

  it('with a rate follow their product or keep it, as the user says', async () => {
    const bank = await bankOf([SAVINGS, lower]);
    const file = (customer: number) => [
      'customer,amount,start,rate',
      `${customer},1000.00,1968-05-01,36`,
    ];
    expect((await bank.importing('deposit', '--product 7', ...file(1))).text).toContain(
      '--savings-rate',
    );
    await bank.imported('deposit', '--product 7 --savings-rate product', ...file(1));
    await bank.imported('deposit', '--product 7 --savings-rate fixed', ...file(2));
    await bank.liveThrough(21);
    expect([(await bank.deposit(1n)).accrued, (await bank.deposit(2n)).accrued]).toEqual([
      2_00n,
      3_00n,
    ]);
  });

  it('are taken as old cores export them', async () => {
    const bank = await bankOf([{ ...SAVINGS, tax: '25%' }]);
    await bank.imported(
      'deposit',
      '--product 7 --customer-prefix C',
      'customer,deposit,amount,start,until,rate,renew,accrued,blocked',
      'C001,4711000123,1000.00,2023-01-20,2024-01-20,4%,no,40.0000,',
      'C001,4711000124,1000.00,2022-06-01,2023-06-01,4%,no,,',
      'C002,1,1000.00,2023-01-20,2024-01-20,4%,principal,40.00,',
      'C003,1,-4.90,2019-01-01,2099-12-31,,no,0.1234,',
      'C004,1,8000.00,2019-01-01,,,no,,yes',
    );
    expect([(await bank.account(1n)).balance, (await bank.account(2n)).balance]).toEqual([
      2_030_00n,
      30_00n,
    ]);
    expect(await resolveNames(client, ['4711000124'], { ledger: bank.ledger })).toMatchObject([
      [{}],
    ]);
    expect(await bank.deposit(2n)).toMatchObject({
      balance: 1_000_00n,
      renewedOn: FIRST + 19,
      rate: 360_000,
    });
    expect(await bank.deposit(3n)).toMatchObject({ balance: -4_90n, maturity: null, accrued: 12n });
    expect(await bank.deposit(4n)).toMatchObject({ balance: 8_000_00n, available: 0n });
    await bank.liveThrough(31);
  });

  it('keep their days of grace, and the interest on which their penalty depends', async () => {
    const terms = {
      ...SAVINGS,
      rate: '0%',
      penalty: { ofInterest: '50%', fee: '1' },
      graceDays: 10,
    };
    const bank = await bankOf([terms]);
    const head = 'customer,amount,start,until,rate,renew';
    const refusals = [
      await bank.importing('deposit', '--product 7', head, '1,1000.00,2024-01-15,2025-01-15,0,all'),
      await bank.importing('deposit', '--product 7', head, '1,1000.00,2023-06-15,2025-01-15,0,no'),
    ];
    expect(refusals.map(({ text }) => /column (\w+): missing/.exec(text)?.[1])).toEqual([
      'renewed',
      'posted',
    ]);
    await bank.imported(
      'deposit',
      '--product 7',
      `${head},renewed,principal,posted`,
      '1,1000.00,2024-01-15,2025-01-15,0,all,yes,,',
      '2,1000.00,2024-01-15,2025-01-15,0,all,no,,',
      '3,1040.00,2023-06-15,2025-01-15,0,no,,1000.00,',
      '4,1000.00,2023-06-15,2025-01-15,0,no,,,60.00',
    );
    const penalties = [1n, 2n, 3n, 4n].map(
      async (party) => (await bank.deposit(party)).closing!.penalty,
    );
    expect(await Promise.all(penalties)).toEqual([0n, 1_00n, 21_00n, 31_00n]);
  });
});

describe('loans', () => {
  const HEADER =
    'borrower,principal,next_due,count,arrears,arrears_interest,arrears_since,fees,accrued';

  it('without principal bring the interest and fees that they still owe', async () => {
    const bank = await bankOf();
    await bank.imported(
      'loan',
      '--product 1',
      HEADER,
      '1,0,2024-01-25,1,30.00,30.00,2024-01-10,5.00,0',
      '2,0,2024-01-25,1,0,0,,0,12.00',
    );
    const loans = await Promise.all([1n, 2n].map((party) => Loan.load(bank.institution, party, 1)));
    const debts = () => Promise.all(loans.map(async (loan) => (await standingOf(loan)).owed));
    expect(await debts()).toEqual([35_00n, 12_00n]);
    expect((await standingOf(loans[0]!)).daysPastDue).toBe(10);

    for (const loan of loans)
      await bank.pay(bank.institution.own('cash'), loan.account('current'), 100_00n);
    await bank.liveThrough(26);
    expect(await debts()).toEqual([0n, 0n]);
    const balances = await Promise.all(loans.map((loan) => bank.balance(loan.account('current'))));
    expect(balances).toEqual([65_00n, 88_00n]);
  });

  it('come from a month-end report with a balloon that has fallen due', async () => {
    const old = await newBank();
    const { party, accountId } = await old.customer(0n);
    const terms = { party, number: 1, product: 1, count: 2, every: 2, step: 'days' } as const;
    const { loan } = await openInstalmentLoan(old.institution, {
      ...terms,
      principal: 1_000_00n,
      balloon: 500_00n,
    });
    await draw(loan, { id: id(), amount: 1_000_00n });
    await old.pay(accountId, old.institution.own('cash'), 1_000_00n);
    await old.liveThrough(5);
    const { positions } = await listPositions(old.institution, { day: FIRST + 5 });
    const { forImport } = positions.find((one) => one.kind === 'instalment_loan')!;

    const next = await bankOf([TERMS], '2024-01-07');
    await (await LoanImport.against(next.institution, MIGRATION.code)).book([forImport]);
    const imported = await standingOf(await Loan.load(next.institution, party, 1));
    const { owed, due, daysPastDue } = await standingOf(loan);
    expect(imported).toMatchObject({ owed, due, daysPastDue });
  });

  it('that owe nothing are refused', async () => {
    const bank = await bankOf();
    const { code, text } = await bank.importing(
      'loan',
      '--product 1',
      HEADER,
      '1,0,2024-01-25,1,0,0,,0,0',
    );
    expect([code, text]).toEqual([2, expect.stringContaining('principal')]);
  });
});
