import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'csv-parse/sync';
import { expect, onTestFinished, test } from 'vitest';
import { bankDemoOn } from '../../bench/bank/demo.ts';
import { sendControl } from '../../live/cluster/control-client.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const IBAN = 'DE89370400440532013000';
const FORMULA = '=HYPERLINK("x"),1';

type Row = Record<string, string>;
const cents = (amount = '') => BigInt(amount.replace('.', ''));
const sum = (rows: Row[], column: string) =>
  rows.reduce((all, row) => all + cents(row[column]), 0n);

async function startAudit() {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), {}, { zones: 1 });
  return { root, cluster, ...(await auditorOf(root, cluster.addresses)) };
}

async function auditorOf(root: string, addresses: readonly string[]) {
  const env = { EVENKEEL_SERVERS: addresses.join() };
  const run = async (line: string, code = 0) => {
    const command = new Command(onTestFinished, line.split(' '), env, root);
    expect((await command.ended).code, `${line}\n${command.stdout}${command.stderr}`).toBe(code);
    return command;
  };
  const save = async (line: string, name: string) =>
    writeFileSync(join(root, name), (await run(line)).stdout);
  await save('audit policy', 'policy.txt');
  const table = (path: string): Row[] =>
    parse(readFileSync(join(root, `${path}.csv`)), { columns: true, bom: true });
  return { run, save, table };
}

test("the demo bank's working papers tie to its balance sheet to the cent", {
  timeout: 400_000,
}, async () => {
  const { root, cluster, run, save, table } = await startAudit();
  const demo = { borrowers: 20, days: 12, hasFaults: false, outDir: root, progress: () => {} };
  expect(await bankDemoOn(cluster, demo as never)).toMatchObject({ wrong: [] });
  await run(`account open 900001 ${IBAN}`);
  await run('day close 2023-07-13');
  await run('audit export books');
  await save('audit labels', 'labels.jsonl');

  for (const [from, to] of [
    ['2023-07-01', '2023-07-06'],
    ['2023-07-07', '2023-07-13'],
  ]) {
    const period = `--from ${from} --to ${to} --labels labels.jsonl --csv ${to}`;
    const { stdout } = await run(`audit verify books --policy policy.txt --strict ${period}`);
    // The demo's days last seconds.
    expect(new Set(stdout.match(/(?<=^WARN .*\[)\w+/gm))).toEqual(new Set(['cut_off_unusual']));
    const sheet = JSON.parse((await run(`report balance-sheet ${to} --json`)).stdout);
    const totals = table(`${to}/trial-balance`);
    const closing = new Map(totals.map((row) => [row.code, cents(row.closing_with_accruals)]));
    const reported = Object.entries({
      assets: 1n,
      liabilities: -1n,
      equity: -1n,
      memo: 1n,
    }).flatMap(([section, sign]) =>
      sheet[section].lines.map((line: Row) => ({ ...line, debit: sign * BigInt(line.amount!) })),
    );
    const ofCodes = reported.filter(({ code }) => code !== null);
    expect(ofCodes.length).toBeGreaterThan(8);
    for (const { code, name, debit } of ofCodes) {
      expect([code, closing.get(`${code}`)]).toEqual([code, debit]);
      expect(totals.find((row) => row.code === `${code}`)!.label_unverified).toBe(name);
      closing.delete(`${code}`);
    }
    const rest = reported.filter(({ code, kind }) => code === null && kind !== 'memo_difference');
    expect([...closing.values()].reduce((a, b) => a + b)).toBe(
      rest.reduce((all, { debit }) => all + debit, 0n),
    );
    expect(sum(totals, 'accrued_after_cut_off')).toBe(0n);

    const [accounts, transfers] = [table(`${to}/accounts`), table(`${to}/transfers`)];
    for (const account of accounts) {
      const on = (side: string) =>
        transfers.filter(
          (one) =>
            one[`${side}_account`] === account.account && ['both', side].includes(one.sides!),
        );
      const movement = sum(on('debit'), 'posted') - sum(on('credit'), 'posted');
      expect(cents(account.opening) + movement, account.account).toBe(cents(account.closing));
    }
    expect(transfers.filter(({ business_day: day }) => !(day! >= from! && day! <= to!))).toEqual(
      [],
    );
    expect(transfers.filter(({ code }) => +code! > 9_000)).toEqual([]);
  }
  const opening = table('2023-07-13/trial-balance').map((row) => [row.code, row.opening]);
  expect(opening).toEqual(table('2023-07-06/trial-balance').map((row) => [row.code, row.closing]));
  expect(table('2023-07-13/accounts').filter(({ name }) => name !== '')).toMatchObject([
    { name: IBAN, label_unverified: '' },
  ]);

  const labels = readFileSync(join(root, 'labels.jsonl'), 'utf8');
  writeFileSync(join(root, 'false.jsonl'), labels.replace(`"${IBAN}"`, JSON.stringify(FORMULA)));
  await run(
    'audit verify books --policy policy.txt --labels false.jsonl --control-records --csv all',
  );
  expect(
    table('all/accounts').filter((row) => row.name! + row.label_unverified !== ''),
  ).toMatchObject([{ name: '', label_unverified: `'${FORMULA}` }]);
  expect(table('all/transfers').map(({ code }) => code)).toContain('9004');

  await run('day close 2023-07-14 --cut-only');
  await run('audit export early');
  const early = await run('audit verify early --policy policy.txt --to 2023-07-14');
  expect(early.stdout).toContain('[interest_unbooked]');
  const others = '--other-since books/epochs/checkpoint';
  const [, epoch] = readFileSync(join(root, 'books/epochs/checkpoint'), 'utf8').split('\n');
  await run(`audit export later --since books/epochs/checkpoint --from ${epoch}`);
  const asked = '--expect all --asked 2023-07-01';
  const first = await run(`audit verify later --policy policy.txt ${asked} ${others}`, 1);
  expect(first.stdout).toMatch(/are unchanged at the start of.*\[period_short\]/s);

  await run(`audit prove balance ${IBAN} proof --at 2023-07-13`);
  expect((await run('audit verify proof --policy policy.txt')).stdout).toContain(
    'debits 0, credits 0',
  );
});

test("a customer's balance is that of the moment, and not of the next seal", async () => {
  const { run, table } = await startAudit();
  for (const id of [1, 2]) await run(`account create ${id} --ledger EUR --code ${id}010`);
  await run('transfer 1 2 60.00 --ledger EUR');
  await run('trial-balance');
  await run('transfer 1 2 40.00 --ledger EUR');
  const moment = new Date().toISOString();
  await sleep(5);
  await run('transfer 1 2 3600.00 --ledger EUR');
  const { stdout: advice } = await run(`audit prove balance 2 proof --at ${moment}`);
  for (const to of [/--to \S+/.exec(advice)![0], `--to ${moment} --expect balance:2 --csv papers`])
    expect((await run(`audit verify proof --policy policy.txt ${to}`)).stdout).toMatch(
      /^PASS all units period: account 2 .*: debits 0, credits 10000 /m,
    );
  expect(table('papers/accounts')).toMatchObject([{ account: '2', closing: '-100.00' }]);
  for (const to of ['2020-01-01T00:00Z', '2200-01-01'])
    expect((await run(`audit verify proof --policy policy.txt --to ${to}`, 1)).stdout).toContain(
      '[period_short]',
    );

  await run('audit prove trial-balance totals');
  const { stdout } = await run('audit verify totals --policy policy.txt --csv sums');
  expect(stdout).toContain('PASS ledger 978 total: code 1010: debits 370000, credits 0');
  expect(table('sums/trial-balance').slice(0, 2)).toMatchObject([
    { code: '1010', closing: '3700.00', currency_unverified: 'EUR' },
    { code: '2010', closing: '-3700.00' },
  ]);
  for (const wrong of [
    '--csv sums',
    '--csv totals/more',
    '--csv none/more',
    '--to 2026-02-30',
    '--expect all',
  ])
    await run(`audit verify totals --policy policy.txt ${wrong}`, 2);
  await run('audit verify totals --csv unsigned', 2);
});

test('the papers name the currency of a ledger with a name of its own', async () => {
  const { cluster, run, save, table } = await startAudit();
  const client = connect(onTestFinished, cluster.addresses);
  await client.createLedger({ number: 7_001, currency: 'retail', scale: 2, currencyCode: 'CHF' });
  await client.createAccounts([{ id: 1n, ledger: 7_001, code: 1 }]);
  await run('audit export books');
  await save('audit labels', 'labels.jsonl');
  await run('audit verify books --policy policy.txt --labels labels.jsonl --csv papers');
  expect(table('papers/accounts')).toMatchObject([{ currency_unverified: 'CHF' }]);
});

/** Opens a bank whose first day is 2089-12-31, and a credit line, at `time`. */
async function openBankIn(timeZone: string, time: string) {
  const root = tempFolder(onTestFinished);
  const up = new Command(onTestFinished, 'up --single --temporary --port 0 --json'.split(' '));
  await up.says('stdout', /}\n/, 90_000);
  const { control, servers } = JSON.parse(up.stdout);
  const moveTo = (to: string) =>
    sendControl(+control.split(':')[1], { command: 'advanceClock', to });
  const { run, table } = await auditorOf(root, [servers[0].address]);
  const verify = async (line: string, code = 0) =>
    (await run(`audit verify ${line} --policy policy.txt`, code)).stdout;

  await moveTo(time);
  const terms = [{ product: 1, from: '2089-12-31', rate: '3%', dayCount: 'ACT/360' }];
  const bank = { name: 'mini', ledger: 7001, scale: 2, currency: 'EUR', timeZone };
  writeFileSync(
    join(root, 'bank.json'),
    JSON.stringify({ ...bank, firstDay: '2089-12-31', terms }),
  );
  await run('bank open bank.json');
  await run('loan open 7 --product 1 --limit 5,000');
  return { run, table, verify, moveTo };
}

test('the small proofs of a year end in Berlin say what they leave open', {
  timeout: 300_000,
}, async () => {
  const { run, table, verify, moveTo } = await openBankIn('Europe/Berlin', '2089-12-31T10:00:00Z');
  await run('loan draw 7 1,000');
  await run('loan repay 7 100 --id 1003');
  // It is the new year in Berlin, but not yet in UTC.
  await moveTo('2089-12-31T23:30:00Z');
  await run('loan draw 7 500');
  await run('trial-balance');
  await moveTo('2090-01-01T01:00:00Z');
  await run('day close 2089-12-31');

  await run('audit export books');
  const year = '--from 2089-01-01 --to 2089-12-31';
  expect(await verify(`books ${year} --csv papers`)).toContain(
    'opening cut-off is the beginning of the books; its closing cut-off is 2089-12-31T22:59:59.999Z',
  );
  const principal = (papers: string) =>
    table(`${papers}/accounts`).filter(({ code }) => code === '1110');
  expect(principal('papers')).toMatchObject([{ party: '7', opening: '0.00', closing: '900.00' }]);
  const repaid = table('papers/transfers').filter((one) => one.user_data_128 === '1003');
  expect(repaid.filter(({ code }) => code === '5')).toMatchObject([{ amount: '100.00' }]);

  const { stderr: advice } = await run(`audit export year --ledger mini ${year}`);
  await verify(`year ${/--to \S+/.exec(advice)![0]} --csv own`);
  expect(principal('own')).toMatchObject([{ closing: '900.00' }]);

  await run('audit prove transfer 1003 order');
  expect(await verify('order')).toContain('[amount_zero]');
  await run('audit export euros --ledger EUR');
  expect(await verify('euros')).toContain('[ledger_empty]');
  expect(await verify('year')).not.toContain('WARN');
  expect((await run('audit prove trial-balance totals --at 2089-12-31')).stderr).toContain(
    'may include later bookings',
  );
  const absent = await run('audit prove balance 12345 absent --at 2089-12-31', 1);
  expect(absent.stderr).toContain('account_not_found');
  expect(absent.stderr).not.toContain('role reader');
  await run('audit export none --from 2089-12-31 --to 2089-01-01', 1);
});

test('the papers warn if they take the morning of a first day in Shanghai for opening balances', async () => {
  const { run, table, verify, moveTo } = await openBankIn('Asia/Shanghai', '2089-12-30T20:00:00Z');
  await run('loan draw 7 1,000');
  await moveTo('2090-01-01T01:00:00Z');
  await run('day close 2089-12-31');
  await run('audit export books');
  expect(await verify('books --from 2089-12-31 --to 2089-12-31 --csv day')).toContain(
    '[day_in_utc]',
  );
  expect(await verify('books --from 2089-01-01 --to 2089-12-31 --csv year')).not.toContain(
    '[day_in_utc]',
  );
  expect(table('year/accounts').filter(({ code }) => code === '1110')).toMatchObject([
    { opening: '0.00', closing: '1000.00' },
  ]);
});
