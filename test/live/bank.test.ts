import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { OwnCode, ownAccountId } from '../../bank/basics/chart.ts';
import { dateIn, formatDay } from '../../bank/basics/dates.ts';
import { formatId } from '../../client/index.ts';
import { SAVINGS, startBanks } from '../bank-setup.ts';
import { startBalancedCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const defer = forFile();
const { addresses, newBank, client } = await startBanks();
const IBAN = 'DE89370400440532013000';
const CHARTER = {
  name: 'minibank-CNY',
  ledger: 7001,
  scale: 2,
  timeZone: 'Asia/Shanghai',
  firstDay: '2024-01-01',
  terms: [{ product: 1, from: '2024-01-01', rate: '36%', dayCount: 'ACT/360' }],
};

function linesOf(text: string): Record<string, unknown>[] {
  const lines = text.split('\n').filter((line) => line.startsWith('{'));
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

it('keeps a loan through business days by command', { timeout: 240_000 }, async () => {
  const cluster = await startBalancedCluster(defer, tempFolder(defer));
  const servers = ['--servers', cluster.addresses.join(','), '--wait', '60', '--json'];
  const done = async (...args: string[]) => {
    const end = await run(defer, [...args, ...servers]);
    expect(end.code, end.stderr).toBe(0);
    return linesOf(end.stdout);
  };
  const ok = (line: string) => done(...line.split(' '));
  const refusal = async (line: string) => {
    const { code, stderr } = await run(defer, [...line.split(' '), ...servers]);
    return `${code} ${(linesOf(stderr).at(-1) as { error: { code: string } }).error.code}`;
  };
  const file = join(tempFolder(defer), 'bank.json');
  writeFileSync(file, `\uFEFF${JSON.stringify(CHARTER)}\r\n`);
  expect(await done('bank', 'open', file)).toMatchObject([{ status: 'created', addedTerms: 1 }]);
  expect(await ok('day check')).toMatchObject([{ day: null, ok: true }]);
  const [opened] = await ok('loan open 7 --product 1 --limit 5,000');
  const current = opened!.currentAccountId as string;
  await Promise.all([ok('loan draw 7 1000 --id 99'), ok('loan draw 7 1000 --id 99')]);
  const [closed, , worked] = await ok('day close 2024-01-02 --with-missed');
  expect([closed, worked]).toMatchObject([{ status: 'created' }, { interest: '100' }]);
  expect(await ok('loan fee 7 5')).toMatchObject([{ day: '2024-01-03' }]);
  expect(await ok('loan repay 7 107 --pay-in')).toMatchObject([
    { paid: { fees: '500', interest: '200', principal: '10000' } },
  ]);
  await ok('loan correct 7 --draw 100 --day 2024-01-02');
  await ok('day close 2024-01-03 --cut-only');

  const cash = formatId(ownAccountId(CHARTER.ledger, OwnCode.cash));
  expect(
    await Promise.all([
      ok('day status'),
      run(defer, ['day', 'check', ...servers]).then(({ code, stdout }) => [code, linesOf(stdout)]),
      ok('loan show 7'),
      ok(`balance ${current} --day 2024-01-01`),
      ok(`statement ${current} --day 2024-01-02`),
      ok(`balance ${cash} --day 2024-01-03`),
      ok(`statement ${cash} --day 2024-01-03 --code 4`),
    ]),
  ).toMatchObject([
    [{ today: '2024-01-04', unworkedDays: 1 }],
    [1, [{ ok: false, loans: 1, wrong: [expect.stringContaining('interest is not booked')] }]],
    [{ fees: '0', chargedThrough: '2024-01-02' }],
    [{ creditsPosted: '100000' }],
    [],
    [{ debitsPosted: '10700' }],
    [{ change: '-10700', balance: '-10700' }],
  ]);

  const [cost] = await ok('loan cost 7 --core-hour 0.04 --gb-month 0.08 --years 10');
  expect(cost).toMatchObject({ closedDays: 3, accounts: 5, transfers: 21, clusterLoans: 1 });
  for (const figure of Object.values(cost!.measured as object)) expect(figure).toBeGreaterThan(0);

  const repayment = 'loan repay 7 50 --pay-in --id 98 --reference R-1';
  expect(await ok(repayment)).toMatchObject([{ status: 'created' }]);
  expect(await ok('loan limit 7 400')).toMatchObject([{ amount: '40000', day: '2024-01-04' }]);
  expect(await ok('loan reverse 7 98')).toMatchObject([{ amount: '5000', day: '2024-01-04' }]);
  expect(await Promise.all([ok(repayment), ok('loan show 7')])).toMatchObject([
    [{ status: 'exists' }],
    [{ limit: '40000', undrawn: '0', principal: '100010', overLimit: '60010' }],
  ]);

  const refusals = {
    'loan reverse 7 98': '1 already_reversed',
    'loan repay 7 50 --pay-in --id 98 --reference R-2': '1 id_used',
    'day close 2024-01-09': '1 day_not_next',
    'day close 2024-02-30': '2 bad_input',
    'loan draw 7 9000': '1 over_limit',
    'loan repay 7 0': '2 bad_input',
    [`balance ${cash} --day 2024-01-04`]: '1 day_not_closed',
  };
  expect(await Promise.all(Object.keys(refusals).map(refusal))).toEqual(Object.values(refusals));

  // It is about noon in this zone, so no date ends during the test.
  const hours = 12 - new Date().getUTCHours();
  const timeZone = `Etc/GMT${hours > 0 ? '-' : '+'}${Math.abs(hours)}`;
  const ago = (days: number) => formatDay(dateIn(timeZone, Date.now()) - days);
  const terms = [{ ...CHARTER.terms[0], from: ago(3) }];
  const real = { ...CHARTER, name: 'real', ledger: 7002, timeZone, firstDay: ago(3), terms };
  writeFileSync(file, JSON.stringify(real));
  await done('bank', 'open', file);
  const inReal = (line: string) => ok(`${line} --institution real`);
  expect(await inReal('loan open 7 --product 1 --limit 5,000')).toMatchObject([{ day: ago(0) }]);
  expect(await inReal('loan draw 7 1000')).toMatchObject([{ day: ago(0) }]);
  expect(await refusal('loan repay 7 1 --institution real')).toBe('1 day_stale');
  const free = { interest: '0' };
  expect(await inReal('day close')).toMatchObject([{ day: ago(1) }, free, free, free]);
  expect(await inReal('day close')).toMatchObject([{ day: null, ok: true }]);
  await cluster.stop();
});

it("keeps a customer's account and deposits by command", async () => {
  const { institution } = await newBank([{ ...SAVINGS, tax: '25%' }]);
  const { number: ledger } = institution.ledger;
  const say = async (line: string) => {
    const end = await run(defer, [...line.split(' '), '--servers', addresses[0]!]);
    return `${end.code} ${end.stdout}${end.stderr}`;
  };
  expect(await say('account open 7 DE89 3704 0044 0532 0130 00')).toMatch(/^0 .*created/);
  await client.createAccounts([{ id: 1n, ledger, code: 1010 }]);
  expect(await say(`transfer 1 ${IBAN} 3,000.00 --ledger ${ledger}`)).toMatch(/^0 /);
  expect(await say('deposit open 7 --product 7 --amount 1,000.00')).toMatch(/^0 .*created/);
  const term = `deposit open ${IBAN} --deposit 2 --product 7 --amount 1000 --until 2024-06-01 --json`;
  const accountId = linesOf((await say(term)).slice(2))[0]!.accountId as string;
  expect(await say(`transfer ${accountId} ${IBAN} 1 --ledger ${ledger}`)).toMatch(
    /^1 .*term deposit.*deposit close/s,
  );
  expect(await say('day close 2024-02-01 --with-missed')).toMatch(/^0 .*2 deposits, 2 postings/s);
  expect(await say('day check 2024-02-01')).toMatch(/^0 .*2 deposits/);
  expect(await say('deposit show 7')).toMatch(/^2 .*--deposit/s);
  expect(await say('deposit show 7 --deposit 1')).toMatch(
    /2024-01-01 +2024-01-31 +31\.00 .* 7\.75/,
  );
  expect(await say('deposit close 7 --deposit 2 --penalty 5')).toMatch(/^0 .*1,019\.01/s);
  expect(await say('deposit list 7')).toMatch(/^0 .*1,023\.25.*closed/s);
  expect(await say('report journal --month 2024-01 --csv')).toMatch(
    /2024-01-31,.*5010,Interest expense,expense,[^,]+,60\.00,2\.00,62\.00/,
  );
  expect(await say(`block add ${IBAN} --amount 1,500.00 --reason Order`)).toMatch(
    /^0 .*1,500\.00/s,
  );
  expect(await say(`balance ${IBAN}`)).toMatch(/available.*519\.01|519\.01.*available/s);
  expect(await say(`transfer ${IBAN} 1 600 --ledger ${ledger}`)).toMatch(
    /^1 .*exceeds_credits.*block/s,
  );
  expect(await say(`transfer ${IBAN} 1 2,600 --ledger ${ledger} --overdrawing`)).toMatch(
    /^0 .*-580\.99/s,
  );
  expect(await say('account close 7')).toMatch(/^1 .*deposit 1 .*block .*overdrawn by 580\.99/s);
  expect(await say('account open 8')).toMatch(/^0 /);
  expect(await say(`account close 8 --to ${IBAN}`)).toMatch(/^0 .*closed on 2024-02-02; 0\.00/);
  expect(await say('account open 8')).toMatch(/^1 .*closed.*--reopen/s);
  expect(await say('account open 8 --reopen')).toMatch(/^0 .*created/);
  expect(await say(`block add ${IBAN} --debits --reason Order`)).toMatch(/^0 /);
  for (const line of [`balance ${IBAN}`, `account show ${IBAN}`])
    expect(await say(line)).toMatch(/available 0\.00 .*debits are blocked/);
});

it('agrees with Python though leaders are killed', { timeout: 240_000 }, async () => {
  const args = 'bank demo --borrowers 20 --days 12 --faults --archive-days 4 --json --out'.split(
    ' ',
  );
  const end = await run(defer, [...args, tempFolder(defer)]);
  const some: unknown = expect.toSatisfy((count: number) => count > 0);
  expect(linesOf(end.stdout), end.stderr).toMatchObject([
    {
      wrong: [],
      ok: true,
      totals: 48,
      savers: { postings: some, closed: some },
      archive: { horizons: 2, deleted: some },
      kills: [{ during: 'charging' }, { during: 'cut' }, { during: 'reading' }],
      instalments: {
        collections: some,
        collected_twice: 0,
        left_out: 0,
        kills: [{ during: 'collecting' }],
        runners_killed: some,
        refused_draws: some,
        car: { owed: '0.00' },
        arrears: { days_past_due: some },
        write_offs: { loans: 5 },
        new_terms: some,
      },
    },
  ]);
});
