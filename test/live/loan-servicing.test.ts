import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  Deposit,
  depositStandingOf,
  draw,
  formatDay,
  Loan,
  loanBook,
  openInstalmentLoan,
  profitAndLoss,
  readSchedule,
  standingOf,
} from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { FIRST, MIGRATION, SAVINGS, startBanks, TERMS } from '../bank-setup.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const defer = forFile();
const { addresses, newBank, client } = await startBanks();
const folder = tempFolder(defer);
type Bank = Awaited<ReturnType<typeof newBank>>;

const argsOf = ({ file }: Bank, line: string) => [
  ...line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", '')),
  ...['--institution', file.name, '--servers', addresses[0]!],
];
async function say(bank: Bank, line: string): Promise<string> {
  const end = await run(defer, argsOf(bank, line));
  return `${end.code} ${end.stdout}${end.stderr}`;
}
async function killAtFirst(bank: Bank, line: string): Promise<void> {
  const killed = new Command(defer, argsOf(bank, line));
  const migration = bank.institution.coded('migration', MIGRATION.code);
  await until('the first bookings', 120_000, async () => {
    const [account] = await client.lookupAccounts([migration]);
    return account !== undefined && account.creditsPosted + account.debitsPosted > 0n;
  });
  killed.signalGroup('SIGKILL');
  expect((await killed.ended).signal).toBe('SIGKILL');
}
function saved(name: string, text: string | Buffer): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

it('services a loan by command', async () => {
  const late = { penaltyRate: '5%', lateFee: '15.00', lateFeeDays: 3 };
  const bank = await newBank([{ ...TERMS, rate: '9%', ...late }], { currency: 'EUR' });
  const ask = (line: string) => say(bank, line);
  const open = 'loan open 7 --product 1 --principal 3,000.00 --count 6 --every 1m';
  expect(await ask(`${open} --first-due 2023-12-15`)).toMatch(
    /^2 .*--first-due: .*after the payout/,
  );
  expect(await ask(`${open} --first-due 2024-01-15`)).toMatch(/^0 /);
  expect(await ask('loan draw 7 3,000.00')).toMatch(/^0 /);
  const loan = await Loan.load(bank.institution, 7n, 1);
  const [current, cash] = [loan.account('current'), bank.institution.own('cash')];
  await bank.pay(current, cash, 2_400_00n);
  await bank.liveThrough(19);
  expect(await ask('loan change 7 --holiday 1 --preview')).toMatch(
    /^0 .*nothing is booked.*2024-03-15 +515\.11/s,
  );
  const holiday = "loan change 7 --holiday 1 --reason 'Parental leave' --id 101";
  expect(await ask(holiday)).toMatch(/^0 change 101: booked/);
  expect(await ask(holiday)).toMatch(/^0 .*an earlier try/s);
  await bank.liveThrough(83);
  expect(await ask('loan waive 7 --fees 99 --reason Why')).toMatch(/^1 .*more_than_owed.*15\.59/);
  expect(await ask('loan waive 7 --fees 15')).toMatch(/^2 .*--reason/);
  expect(await ask("loan waive 7 --fees 15 --reason 'First time late' --id 102")).toMatch(/^0 /);
  const terms = "--arrears capitalise --count 8 --rate 6% --reason 'Lower income' --id 103";
  expect(await ask(`loan change 7 ${terms}`)).toMatch(/^0 /);
  expect(await ask('loan show 7')).toMatch(/Parental leave.*First time late.*Lower income/s);
  expect(await ask('loan repay 7 1,000 --pay-in --lower-instalment --preview')).toMatch(
    /^0 .*2024-04-15 +185\.73/s,
  );
  expect(await ask('loan repay 7 1,000 --pay-in --lower-instalment')).toMatch(/^0 /);
  expect(await ask('loan show 7')).toMatch(/2024-04-15 +185\.73/);
  expect(await ask('loan cancel 7')).toMatch(/^1 .*paid out/);
  expect(await ask('loan write-off 7')).toMatch(/^0 /);
  expect(await ask("loan undo 7 --reason 'Wrong borrower'")).toMatch(/^0 /);
  const { payOff } = await readSchedule(loan);
  expect(await ask(`loan repay 7 ${Number(payOff) / 100} --pay-in`)).toMatch(/^0 /);
  expect(await ask('loan change 7 --count 3')).toMatch(/^1 .*repaid/);
  expect(await ask('loan refund 7 1 --reason Why')).toMatch(/^1 .*more_than_paid.*0\.59/);
  expect(await ask('loan refund 7 all')).toMatch(/^2 .*--reason/);
  expect(await ask('loan refund 7 all --fee penalty-2024-03-15 --reason Why')).toMatch(
    /^0 .*0\.59/,
  );
  expect(await ask('loan show 7')).toMatch(/penalty-2024-03-15( +0\.59 EUR){2} +0\.00 EUR +0\.59/);
  await bank.liveThrough(85);
  expect(await standingOf(loan)).toMatchObject({ owed: 0n });
});

describe('loan import', () => {
  const IMPORT = `--against ${MIGRATION.code} --product 1`;
  const HEAD = 'borrower,principal,rate,next_due,count';
  const rowsOf = (count: number) =>
    Array.from({ length: count }, (_, i) => `${i + 1},${1_000 + i}.50,9.5%,2024-01-15,12`);
  const importing = (fields = {}, terms: object = TERMS) =>
    newBank([terms], { chart: [MIGRATION], ...fields });
  const bookOf = async ({ institution }: Bank) =>
    (await loanBook(institution)).bands.reduce((sum, { loans }) => sum + loans, 0);

  it('brings a book that closes its next month like the old core', async () => {
    const terms = { ...TERMS, rate: '9%', rounding: 'even' };
    const old = await newBank([terms]);
    const loans: Loan[] = [];
    for (let i = 1; i <= 12; i += 1) {
      const party = BigInt(i);
      const { loan } = await openInstalmentLoan(old.institution, {
        ...{ party, number: 1, product: 1, principal: 1_234_57n * party, count: 3 * i + 3 },
        ...{
          every: 1,
          step: 'months',
          firstDue: FIRST + 2 * i,
          method: i % 4 ? 'equal-instalments' : 'equal-principal',
        },
        ...(i % 3 === 0 && { fixedRate: 12_500 * i }),
      });
      await draw(loan, { id: id(), amount: 1_234_57n * party });
      loans.push(loan);
    }
    const spend = (bank: Bank, loan: Loan) =>
      bank
        .balance(loan.account('current'))
        .then((all) => bank.pay(loan.account('current'), bank.institution.own('cash'), all));
    await spend(old, loans[4]!);
    await old.liveThrough(30);
    const money = (minor: bigint) => (Number(minor) / 100).toFixed(2);
    const lines = [`${HEAD},instalment,method,arrears,arrears_interest,arrears_since`];
    for (const [i, loan] of loans.entries()) {
      const { instalments, owed, due, agreement } = await readSchedule(loan);
      const [first, next] = instalments;
      const rate = (i + 1) % 3 === 0 ? `${1.25 * (i + 1)}%` : '';
      const arrears =
        due > 0n ? [money(due), money(first!.interest), formatDay(first!.due)] : ['', '', ''];
      const coming = [
        formatDay(next!.due),
        agreement.count - 1,
        money(next!.principal + next!.interest),
      ];
      lines.push([i + 1, money(owed.principal), rate, coming, agreement.method, arrears].join());
    }
    const bank = await importing({ firstDay: '2024-02-01' }, { ...terms, from: '2024-02-01' });
    const line = `loan import ${saved('book.csv', lines.join('\r\n'))} ${IMPORT}`;
    expect(await say(bank, `${line} --dry-run`)).not.toMatch(/a different next instalment/);
    expect(await say(bank, line)).toMatch(/^0 .*12 loans imported/s);
    const imported = await Promise.all(
      loans.map(({ party }) => Loan.load(bank.institution, party, 1)),
    );
    for (const [i, loan] of imported.entries())
      await bank.pay(
        bank.institution.own('cash'),
        loan.account('current'),
        await old.balance(loans[i]!.account('current')),
      );
    const monthOf = async (one: Bank, book: Loan[]) => {
      await one.liveThrough(59);
      const standings = await Promise.all(book.map((loan) => standingOf(loan)));
      return {
        loans: standings.map(({ principal, interest, owed, due, daysPastDue, current }) =>
          [principal, interest, owed, due, daysPastDue, current].join(),
        ),
        income: (await profitAndLoss(one.institution, { from: FIRST + 31, to: FIRST + 59 })).result,
      };
    };
    const [ours, theirs] = [await monthOf(bank, imported), await monthOf(old, loans)];
    expect(ours.loans).toEqual(theirs.loans);
    // The accrued interest of each loan comes along in whole cents.
    expect(Math.abs(Number(ours.income - theirs.income))).toBeLessThanOrEqual(loans.length / 2);
  });

  it('books nothing of a file with one bad row, and lists instalments that differ', async () => {
    const bank = await importing();
    const refusal = (row: string) =>
      say(
        bank,
        `loan import ${saved('bad.csv', [HEAD, ...rowsOf(1_500), row].join('\n'))} ${IMPORT}`,
      );
    expect(await refusal('1501,12.5x,9%,2024-01-15,12')).toMatch(/^2 .*1502.*principal/s);
    expect(await refusal('1501,12.50,9%,2023-12-15,12')).toMatch(/^2 .*1502.*next_due/s);
    expect(await refusal('7,12.50,9%,2024-01-15,12')).toMatch(/^2 .*1502.*also in line 8/s);
    const misnamed = saved('misnamed.csv', `${HEAD.replace('rate', 'Zins')}\n${rowsOf(1)[0]}`);
    expect(await say(bank, `loan import ${misnamed} ${IMPORT}`)).toMatch(
      /^2 .*are not read: "Zins".*--ignore-column 'Zins'/s,
    );
    const german =
      'Kunde;Saldo;rate;next_due;count;instalment\r\n7;1.000,00;12 %;15.01.2024;2;400,00\r\n';
    const file = saved('german.csv', Buffer.from(`\uFEFF${german}`, 'utf16le'));
    const columns = '--column borrower=Kunde --column principal=Saldo';
    expect(await say(bank, `loan import ${file} ${IMPORT} ${columns} --dry-run`)).toMatch(
      /^0 .*1 loan would have a different.*400\.00/s,
    );
    expect(await bookOf(bank)).toBe(0);
  });

  it("takes the manual's example", async () => {
    const page = readFileSync(new URL('../../docs/operate/migrate.md', import.meta.url), 'utf8');
    const [, csv, lines] = /## Running loans.*?```csv\n(.*?)```.*?```sh\n(.*?)\n```/s.exec(page)!;
    const firstDay = '2026-03-01';
    const bank = await importing({ firstDay }, { ...TERMS, from: firstDay });
    const file = saved('loans.csv', csv!);
    for (const line of lines!.split('\n'))
      expect(await say(bank, line.replace('evenkeel ', '').replace('loans.csv', file))).toMatch(
        /^0 /,
      );
    const late = await standingOf(await Loan.load(bank.institution, 8n, 1));
    expect(late).toMatchObject({ principal: 5_200_00n, due: 620_00n, daysPastDue: 45 });
  });

  it('takes the day of an older file, and goes on with it', async () => {
    const bank = await importing();
    await bank.close(19);
    const line = (rows: number) =>
      `loan import ${saved('older.csv', [HEAD, ...rowsOf(rows)].join('\n'))} ${IMPORT}`;
    expect(await say(bank, line(1))).toMatch(/^2 .*next_due: is before 2024-01-21/s);
    expect(await say(bank, `${line(1)} --as-of 2024-01-22`)).toMatch(/^2 .*--as-of: must be/s);
    expect(await say(bank, `${line(1)} --as-of 2024-01-10`)).toMatch(/^0 .*1 loan imported/s);
    expect(await say(bank, line(2))).toMatch(/^2 .*next_due: is before 2024-01-21/s);
    expect(await say(bank, `${line(2)} --as-of 2024-01-10`)).toMatch(
      /^0 .*as of +2024-01-10.*1 loan imported, and 1/s,
    );
    expect(await standingOf(await Loan.load(bank.institution, 2n, 1))).toMatchObject({
      daysPastDue: 6,
    });
    await bank.work();
    await bank.liveThrough(20);
  });

  it("takes the manual's deposits, after refusing each with its line and column", async () => {
    const page = readFileSync(new URL('../../docs/operate/migrate.md', import.meta.url), 'utf8');
    const [, csv, lines] = /## Running deposits.*?```csv\n(.*?)```.*?```sh\n(.*?)\n```/s.exec(
      page,
    )!;
    const firstDay = '2026-03-01';
    const bank = await importing({ firstDay }, { ...SAVINGS, product: 10, from: firstDay });
    const [dry, real] = lines!.split('\n').map((line) => line.replace('evenkeel ', ''));
    const run = (line: string, text = csv!) =>
      say(bank, line.replace('deposits.csv', saved('deposits.csv', text)));
    expect(await run(real!, `${csv}9,1,5.00,2025-01-01,2024-01-01,1%,,\n`)).toMatch(
      /^2 .*csv:4: column until: must be after /s,
    );
    expect(await run(real!.replace('2990', '2020'))).toMatch(/^2 .*--against: .*product 10/s);
    expect(await run(dry!)).toMatch(/^0 deposits +2\n.*10,512\.40.*43\.99.*nothing is booked/s);
    expect(await run(real!)).toMatch(/^0 .*2 deposits imported, and 0 before/s);
    expect(await run(`${real} --json`)).toMatch(/^0 .*"created":0,"existed":2/s);
    const deposit = await Deposit.load(bank.institution, 7n, 1);
    expect(deposit.contract).toMatchObject({ fixedRate: 35_000, renew: 'all' });
    expect(await depositStandingOf(deposit)).toMatchObject({
      balance: 10_000_00n,
      accrued: 43_15n,
    });
  });

  it('of deposits goes on after a kill and a close, as of its first day', async () => {
    const bank = await importing({}, SAVINGS);
    const rows = Array.from({ length: 1_200 }, (_, i) => `${i + 1},1000.00,2023-05-01,2.00`);
    const file = saved('savings.csv', ['customer,balance,start,accrued', ...rows].join('\n'));
    const line = `deposit import ${file} --against ${MIGRATION.code} --product ${SAVINGS.product}`;
    await killAtFirst(bank, line);
    await bank.close(0);
    expect(await say(bank, line)).toMatch(
      /^0 .*as of +2024-01-01.*\n[1-9]\d* deposits imported, and [1-9]/s,
    );
    await bank.work();
    await bank.liveThrough(1);
    expect(await bank.balance(bank.institution.coded('migration', MIGRATION.code))).toBe(
      -1_200n * 1_002_00n,
    );
    // The import is as of a posting day, so the accrued interest is posted at once.
    for (const party of [1n, 1_200n])
      expect(await depositStandingOf(await Deposit.load(bank.institution, party, 1))).toMatchObject(
        {
          balance: 1_002_00n,
          accrued: 2_00n,
        },
      );
  });

  it('goes on after a kill', async () => {
    const bank = await importing();
    const line = `loan import ${saved('many.csv', [HEAD, ...rowsOf(1_500)].join('\n'))} ${IMPORT}`;
    await killAtFirst(bank, line);
    expect(await say(bank, line)).toMatch(/^0 .*loans imported, and [1-9]\d* before/s);
    expect(await say(bank, line)).toMatch(/^0 .*0 loans imported, and 1500 before/s);
    await bank.liveThrough(0);
    const [band] = (await loanBook(bank.institution)).bands;
    expect(band).toMatchObject({ loans: 1_500, principal: 2_625_000_00n });
  });
});
