import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const defer = forFile();
const IBAN = 'DE89370400440532013000';
const CHARTER = {
  name: 'minibank',
  ledger: 7001,
  scale: 2,
  currency: 'CNY',
  timeZone: 'Asia/Shanghai',
  firstDay: '2024-01-01',
  terms: [{ product: 1, from: '2024-01-01', rate: '36%', dayCount: 'ACT/360' }],
  chart: [{ code: 3000, name: '股本', class: 'equity' }],
};

it('takes names and reports in the currency by command', { timeout: 240_000 }, async () => {
  const folder = tempFolder(defer);
  const cluster = await startCluster(defer, tempFolder(defer));
  const servers = ['--servers', cluster.addresses.join(','), '--wait', '60'];
  const evenkeel = (line: string) => run(defer, [...line.split(' '), ...servers]);
  const ok = async (line: string) => {
    const end = await evenkeel(line);
    expect(end.code, end.stderr).toBe(0);
    return end.stdout;
  };
  writeFileSync(join(folder, 'bank.json'), JSON.stringify(CHARTER));
  expect(await ok(`bank open ${folder}/bank.json`)).toContain('chart: 1 code added');
  const opened = JSON.parse(await ok('loan open 7 --product 1 --limit 5000 --json')) as {
    currentAccountId: string;
  };
  await ok('account create 1 --ledger minibank --code 3000');
  await ok(`account claim ${opened.currentAccountId} de89 3704 0044 0532 0130 00`);
  expect(await ok('account claim 1 12345678')).toContain('name:12345678');
  expect(await ok(`loan draw ${IBAN} 1000`)).toContain('1,000.00 CNY');
  const bare = await evenkeel(`transfer ${IBAN} 12345678 1 --ledger minibank`);
  expect([bare.code, bare.stderr]).toEqual([1, expect.stringContaining('account_ambiguous')]);
  await ok(`transfer ${IBAN} name:12345678 300CNY --ledger minibank`);
  await ok('day close 2024-01-01');

  expect(await ok(`account show ${IBAN}`)).toMatch(new RegExp(`names +${IBAN}[^]+700.00 CNY`));
  expect(await ok('account names')).toMatch(new RegExp(`${IBAN} +7001 [^]+12345678 +7001 +1 `));
  expect(await ok(`statement ${IBAN}`)).toContain('-300.00 CNY');
  expect(await ok('trial-balance')).toMatch(/^3000 .* 股本$/m);
  await ok(`audit export ${folder}/bundle --account ${IBAN} --ledger minibank`);
  expect(await ok('report balance-sheet')).toMatchInlineSnapshot(`
    "minibank: balance sheet at the end of 2024-01-01

    Assets
      1110   Loans to customers       1,000.00 CNY
      1190   Accrued interest             1.00 CNY
    Total assets                      1,001.00 CNY

    Liabilities
      2010   Current accounts           700.00 CNY
    Total liabilities                   700.00 CNY

    Equity
      3000   股本                       300.00 CNY
             Result of the year           1.00 CNY
    Total equity                        301.00 CNY

    Total liabilities and equity      1,001.00 CNY

    Off the balance sheet (debits are positive)
      9010   Undrawn credit lines    -4,000.00 CNY
      9020   Credit lines, contra     4,000.00 CNY
    "
  `);
  expect(JSON.parse(await ok('report profit-and-loss 2024-01-01 --json'))).toMatchObject({
    currency: 'CNY',
    from: '2024-01-01',
    isInterestBooked: true,
    income: { lines: [{ code: 4010, name: 'Interest income', amount: '100' }] },
    result: '100',
  });
  await cluster.stop();
});
