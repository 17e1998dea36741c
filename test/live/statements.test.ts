import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { OwnCode, ownAccountId } from '../../bank/basics/chart.ts';
import { type EvenkeelClient, formatId, id } from '../../client/index.ts';
import { changeLimit, openCurrentAccount } from '../../docs/recipes/overdraft.ts';
import { reverse } from '../../docs/recipes/reversal.ts';
import {
  checkJournal,
  checkStatements,
  importStatement,
  journalTags,
  parseStatements,
  whyMissing,
  whyNoCamtTools,
} from './support/auditor-tools.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const defer = forFile();
const folder = tempFolder(defer);
const PAGE = readFileSync(join(import.meta.dirname, '../../docs/develop/statements.md'), 'utf8');
const IBAN = 'DE89370400440532013000';
const LANDLORD = 'GB29NWBK60161331926819';
const CHARTER = {
  name: 'minibank',
  ledger: 7001,
  scale: 2,
  currency: 'CNY',
  timeZone: 'Asia/Shanghai',
  firstDay: '2024-01-01',
  terms: [{ product: 1, from: '2024-01-01', rate: '8.25%', dayCount: 'ACT/360' }],
};
/** Each text is as long as a note's may be. */
const ODD = {
  reference: '=1+1'.padEnd(35, '&'),
  text: `<script>]]>; # a, date:2001-01-01 [2001-01-01] "${'𠀀'.repeat(92)}`,
  name: '@'.padEnd(140, '<'),
  account: 'DE00370400440532013000'.padEnd(34, '>'),
};
let servers: string[] = [];
let client: EvenkeelClient;

const offline = (...args: string[]) => run(defer, args);
async function ok(line: string, ...more: string[]): Promise<string> {
  const { code, stdout, stderr } = await offline(...line.split(' '), ...more, ...servers);
  expect(code, stderr).toBe(0);
  return stdout;
}
const rowsOf = (stdout: string) =>
  stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);
const blockOf = (kind: string) => new RegExp(`\`\`\`${kind}\n([^\`]+)`).exec(PAGE)![1]!;

beforeAll(async () => {
  const cluster = await startCluster(defer, tempFolder(defer));
  servers = ['--servers', cluster.addresses.join(','), '--wait', '60'];
  client = connect(defer, cluster.addresses);
  writeFileSync(join(folder, 'bank.json'), JSON.stringify(CHARTER));
  await ok(`bank open ${folder}/bank.json`);
  const [loan] = rowsOf(await ok('loan open 7 --product 1 --limit 50000 --json'));
  const { currentAccountId } = loan as { currentAccountId: string };
  await ok('account create 1 --ledger minibank --code 2020');
  await ok(`account claim ${currentAccountId} ${IBAN}`);
  await ok('loan draw 7 20000 --reference L-2024-7');
  await ok('day close 2024-01-04 --with-missed');
  await ok(
    `transfer ${IBAN} 1 3200 --ledger minibank --id 501 --reference INV-17 --text 一月房租 --party-name 王芳 --party-account ${LANDLORD} --value-day 2024-01-03`,
  );
  await ok('loan fee 7 15');
  await ok('day close 2024-01-24 --with-missed');
  await ok('loan repay 7 1000');
  await ok('loan correct 7 --repay 500 --pay-in --day 2024-01-22');
  await ok('day close 2024-01-31 --with-missed');
  await ok(
    `transfer ${IBAN} 1 9 --ledger minibank --id 502 --pending --metadata a=b`,
    ...['--reference', ODD.reference, '--text', ODD.text],
    ...['--party-name', ODD.name, '--party-account', ODD.account],
  );
  await ok('transfer --post 502 --id 503');
  await ok(`transfer ${IBAN} 1 2 --ledger minibank --id 504 --text secret`);
  await ok('note erase 504');
  await ok(`transfer ${IBAN} 1 4 --ledger minibank --id 505 --pending`);
  await ok(`audit export ${folder}/all --notes`);
});

it("prints a customer's month as the manual shows it", async () => {
  const month = await ok(`statement ${IBAN} --month 2024-01`);
  expect(month).toBe(blockOf('text'));
  expect(await ok(`statement ${IBAN} --from 2024-01-01 --to 2024-01-31`)).toBe(month);
  const closing = /Closing balance +(.*)/.exec(month)![1]!;
  const next = await ok(`statement ${IBAN} --month 2024-02`);
  expect(next).toContain(`Opening balance  ${closing}\n`);
  expect(next).toMatch(/CNY +\(note erased\)\n\nClosing balance .* \(4.00 CNY of debits pending\)/);
  expect(await ok(`statement ${IBAN} --day 2024-01-10`)).toMatch(
    /Opening balance +16,800.00 CNY\s+No bookings.\s+Closing balance +16,800.00 CNY/,
  );
  const cash = formatId(ownAccountId(CHARTER.ledger, OwnCode.cash));
  expect(await ok(`statement ${cash} --from 2024-01-02 --limit 1`)).toMatch(
    /2024-01-25 +2024-01-22 +-500.00 CNY .* Paid in/,
  );
  const early = await offline('statement', IBAN, '--month', '2023-12', ...servers);
  expect(early.stderr).toContain('--month: the period is outside the business days');
});

it('shows notes in transfers, queries and JSON', async () => {
  expect(await ok('transfer show 501')).toMatch(/text +一月房租\n[\s\S]+value day +2024-01-03/);
  expect(await ok('transfer show 504')).toMatch(/note +erased/);
  expect(rowsOf(await ok('transfer show 503 --json'))).toMatchObject([
    { pendingId: '502', note: { text: ODD.text, metadata: { a: 'b' } } },
  ]);
  expect(await ok('query transfers --reference INV-17')).toMatch(
    /^booked.*\n.* 501 .*"一月房租".*\n$/,
  );
  expect(rowsOf(await ok('query transfers --pending-state posted --json'))).toMatchObject([
    { id: '502', note: { reference: ODD.reference } },
  ]);
  expect(rowsOf(await ok(`statement ${IBAN} --limit 2 --json`))).toMatchObject([
    { id: '504', note: { erased: true }, bookingDay: '2024-02-01', valueDay: '2024-02-01' },
    { id: '505', change: '0' },
  ]);
});

it('lists all transfers from a day on, and says when a list is cut', async () => {
  await client.createAccounts([11n, 12n].map((one) => ({ id: one, ledger: 978, code: 1 })));
  const payment = { debitAccountId: 11n, creditAccountId: 12n, amount: 1n, ledger: 978, code: 1 };
  await client.createTransfers(Array.from({ length: 25 }, () => ({ id: id(), ...payment })));
  const listed = async (line: string) => {
    const { stdout, stderr } = await offline(...line.split(' '), '--json', ...servers);
    return [rowsOf(stdout).length, stderr];
  };
  expect(await listed('statement 12 --from 2024-01-01 --to 2200-01-01')).toEqual([25, '']);
  expect(await listed('statement 12')).toEqual([20, expect.stringContaining('--all')]);
  const more = expect.stringContaining('raise --limit');
  expect(await listed('query transfers --ledger 978 --limit 24')).toEqual([24, more]);
  expect(await listed('query transfers --ledger 978 --limit 25')).toEqual([25, '']);
  expect(await listed('query accounts --ledger 978 --limit 1')).toEqual([1, more]);
});

it('warns that a block for 6m ends in minutes, and says when', async () => {
  await client.createAccounts([{ id: 16n, ledger: 978, code: 1 }]);
  const warningOf = async (time: string) =>
    (await offline(...`block add 16 --debits --reason order --for ${time}`.split(' '), ...servers))
      .stderr;
  expect(await warningOf('6m')).toMatch(/^warning: .*minutes.*\d{4}-\d\d-\d\d/);
  expect(await warningOf('6mo')).toBe('');
});

it("shows an overdraft limit beside the balance, and not as the customer's money", async () => {
  const current = await openCurrentAccount(client, 8n, 978);
  await client.createAccounts([{ id: 13n, ledger: 978, code: 1 }]);
  const spend = (amount: bigint) =>
    client.transfer({
      id: id(),
      debitAccountId: current.account,
      creditAccountId: 13n,
      amount,
      ledger: 978,
      code: 1,
    });
  await changeLimit(client, current, id(), 300_00n);
  await spend(150_00n);
  await changeLimit(client, current, id(), 200_00n);
  await spend(50_00n);
  const amounts = async (flags: string) =>
    (await ok(`statement ${formatId(current.account)} ${flags}`))
      .match(/(limit )?-?\d+\.00\b/g)!
      .join(' ');
  expect(await amounts('--all')).toBe('0.00 -150.00 -150.00 -50.00 -200.00 -200.00 limit 500.00');
  expect(await amounts('--limit 1')).toBe('-150.00 -50.00 -200.00 -200.00 limit 500.00');
  expect(await amounts('--credits')).toBe('0.00 -200.00 limit 500.00');
  expect(await amounts(`--from ${new Date().toISOString()}`)).toBe('-200.00 -200.00 limit 500.00');
});

const noTools = whyNoCamtTools();
describe.skipIf(noTools !== null)(`camt.053 ${noTools ?? ''}`, () => {
  function parsed(xml: string): ReturnType<typeof parseStatements> {
    const file = join(folder, 'statement.xml');
    writeFileSync(file, xml);
    expect(checkStatements(file)).toMatchObject({ accepted: true });
    return parseStatements(file);
  }
  const entriesOf = (xml: string) => xml.match(/<Ntry>.*/g);

  it("has a customer's month as the manual shows it", async () => {
    const xml = await ok(`statement ${IBAN} --month 2024-01 --camt053`);
    for (const piece of blockOf('xml').split('\n\n'))
      expect(xml).toContain(piece.replace(/\n */g, ''));
    const { statements, entries } = parsed(xml);
    expect(statements).toMatchObject([{ IBAN, Currency: 'CNY', ClosingBalanceDate: '2024-01-31' }]);
    expect(entries[1]).toMatchObject({
      Amount: '3200.00',
      BookingDate: '2024-01-05',
      ValueDate: '2024-01-03',
      EndToEndId: 'INV-17',
      RemittanceInformation: '一月房租',
      CreditorName: '王芳',
      CreditorIBAN: LANDLORD,
      DebtorIBAN: IBAN,
    });
  });

  it('is read by importers, also in a ledger that is no institution', async () => {
    await client.createAccounts([14n, 15n].map((one) => ({ id: one, ledger: 978, code: 1 })));
    const payment = { debitAccountId: 14n, creditAccountId: 15n, amount: 12_50n, ledger: 978 };
    await client.transfer({ id: 600n, ...payment, code: 1 });
    await reverse(client, { id: 600n });
    await ok(`audit export ${folder}/plain --account 15`);
    for (const line of ['statement 15 --camt053', `audit camt053 ${folder}/plain`]) {
      const xml = await ok(line);
      parsed(xml);
      expect(importStatement(join(folder, 'statement.xml'))).toEqual([
        'EUR 1250 -1250',
        '978 1250 -1250',
      ]);
      const codes = /<Domn><Cd>(\w+)<\/Cd><Fmly><Cd>(\w+)<\/Cd><SubFmlyCd>(\w+)</g;
      expect([...xml.matchAll(codes)].map((found) => found.slice(1).join(' '))).toEqual([
        'PMNT RCDT OTHR',
        'PMNT RCDT RRTN',
      ]);
      expect(entriesOf(xml)!.map((entry) => entry.includes('<RvslInd>true'))).toEqual([
        false,
        true,
      ]);
    }
  });

  it('is the same in bulk as for one customer, for business days that are not those of UTC', async () => {
    const current = await openCurrentAccount(client, 9n, CHARTER.ledger);
    const account = formatId(current.account);
    const spend = (amount: number) => ok(`transfer ${account} 1 ${amount} --ledger minibank`);
    await changeLimit(client, current, id(), 500_00n);
    await spend(1);
    await ok('day close 2024-02-01');
    await spend(199);
    await ok('day close 2024-02-02');
    await spend(7);
    const days = '--from 2024-02-02 --to 2024-02-02';
    const body = (xml: string) => xml.slice(xml.indexOf('<FrToDt>'));
    const single = await ok(`statement ${account} ${days} --camt053`);
    expect(parsed(single).statements).toMatchObject([
      { OpeningBalance: '-1.0', ClosingBalance: '-200.0' },
    ]);
    expect(importStatement(join(folder, 'statement.xml'))).toEqual([
      'minibank -19900',
      '7001 -19900',
    ]);
    const scopes = [`--ledger minibank ${days}`, `--account ${account} ${days}`, '--all'];
    for (const [i, scope] of scopes.entries()) {
      await ok(`audit export ${folder}/${i} ${scope} --notes`);
      const bulk = await ok(`audit camt053 ${folder}/${i} --account ${account} ${days} --look-up`);
      expect(body(bulk)).toBe(body(single));
    }
    const short = await offline(
      'audit',
      'camt053',
      `${folder}/0`,
      '--from',
      '2024-02-01',
      '--look-up',
      ...servers,
    );
    expect(short).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining('is missing part of the days'),
    });
  });

  it("marks the reversal of a credit line's repayment, and no other correction", async () => {
    const [loan] = rowsOf(await ok('loan open 10 --product 1 --limit 500 --json'));
    const { currentAccountId: account } = loan as { currentAccountId: string };
    await ok('loan draw 10 100');
    await ok('loan repay 10 30 --id 700');
    await ok('loan reverse 10 700');
    await ok(`audit export ${folder}/line --account ${account}`);
    const marks = (xml: string) => entriesOf(xml)!.map((entry) => entry.includes('<RvslInd>true'));
    for (const line of [`statement ${account} --camt053`, `audit camt053 ${folder}/line`])
      expect(marks(await ok(line))).toEqual([false, false, true]);
    expect(marks(await ok(`statement ${IBAN} --camt053`))).not.toContain(true);
  });

  it('has the same entries from the cluster and from bundles, whatever a note says', async () => {
    const live = await ok(`statement ${IBAN} --camt053`);
    expect(parsed(live).entries.at(-2)).toMatchObject({
      EndToEndId: ODD.reference,
      RemittanceInformation: ODD.text,
      CreditorName: ODD.name,
    });
    const whole = await offline('audit', 'camt053', `${folder}/all`, '--account', IBAN);
    expect(whole.stderr).not.toContain('warning');
    expect(parsed(whole.stdout).statements).toMatchObject([{ IBAN }]);
    expect(entriesOf(whole.stdout)).toEqual(entriesOf(live));

    await ok(`audit export ${folder}/one --account ${IBAN} --notes`);
    expect(entriesOf(await ok(`audit camt053 ${folder}/one --look-up`))).toEqual(entriesOf(live));
    const alone = await offline('audit', 'camt053', `${folder}/one`);
    expect(alone.stderr).toContain('--look-up adds them');
    expect(parsed(alone.stdout).entries[1]).toMatchObject({ ValueDate: '2024-01-03' });
  });
});

const noHledger = whyMissing('hledger');
it.skipIf(noHledger !== null)(`has notes as text in a journal ${noHledger ?? ''}`, async () => {
  const file = join(folder, 'journal');
  await offline('audit', 'hledger', `${folder}/all`, '-o', file);
  expect(checkJournal(file)).toEqual({ accepted: true, message: '' });
  expect(journalTags(file).join(' ')).toBe(
    'metadata note party-account party-name pending reference text value-day',
  );
});

it('has notes as text in CSV', async () => {
  const { stdout } = await offline('audit', 'csv', `${folder}/all`);
  expect(stdout).toContain(',flags,reference,text,party_name,party_account,metadata,value_day,');
  expect(stdout).toContain(`,INV-17,一月房租,王芳,${LANDLORD},,2024-01-03,\r\n`);
  expect(stdout).toContain(`,'${ODD.reference},`);
  expect(stdout).toMatch(/^504,.*,,,,,,,true\r$/m);
});
