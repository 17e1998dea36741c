// An account with a limit of 2,000.00 is 170.00 overdrawn, so the ledger's balance is 1,830.00.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from './support/cluster.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const IBAN = 'DE89370400440532013000';

test("every reader gives a customer's own balance, and names the limit", {
  timeout: 300_000,
}, async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), {}, { zones: 1 });
  const env = { EVENKEEL_SERVERS: cluster.addresses.join() };
  const run = async (line: string) => {
    const command = new Command(onTestFinished, line.split(' '), env, root);
    expect((await command.ended).code, `${line}\n${command.stdout}${command.stderr}`).toBe(0);
    return command.stdout;
  };
  const save = (name: string, text: string) => writeFileSync(join(root, name), text);
  const terms = [{ product: 1, from: '2024-01-02', rate: '0%', dayCount: 'ACT/360' }];
  const chart = [{ code: 2990, name: 'Migration', class: 'liability' }];
  const bank = {
    name: 'EUR',
    ledger: 978,
    scale: 2,
    timeZone: 'UTC',
    firstDay: '2024-01-02',
    terms,
    chart,
  };
  save('bank.json', JSON.stringify(bank));
  save('accounts.csv', `customer,iban,balance,limit\n7,${IBAN},-100.00,2000.00\n8,SHOP8,0,\n`);
  await run('bank open bank.json');
  await run('account import accounts.csv --against 2990');
  const paid = await run(`transfer ${IBAN} SHOP8 70.00 --ledger EUR`);
  await run('day close 2024-01-02');
  await run('day run');
  await run('audit export books');
  save('policy.txt', await run('audit policy'));
  await run('audit verify books --policy policy.txt --csv papers');

  const withLimit = /-170\.00.*limit\D*2,000\.00/s;
  expect(paid).toMatch(withLimit);
  for (const line of [
    `balance ${IBAN}`,
    `balance ${IBAN} --day 2024-01-02`,
    `account show ${IBAN}`,
    'query accounts --ledger EUR --code 2010',
    `statement ${IBAN} --all`,
  ]) {
    const text = await run(line);
    expect(text, line).toMatch(withLimit);
    expect(text, line).not.toMatch(/balance +1,830/);
  }
  expect(await run('trial-balance')).toMatch(/own balance is -100\.00.*limit 2,000\.00/);
  expect(await run('report balance-sheet')).toMatch(/1141 .* 170\.00.*2010 .* 70\.00/s);
  expect(await run('report month-end --csv')).toContain(',-170.00,0.00,0.00,0.00,2000.00,');
  expect(readFileSync(join(root, 'papers/accounts.csv'), 'utf8')).toContain(',2000.00,170.00');
  expect(await run('audit hledger books')).toMatch(/2010.*:overdraft-limit/);
  expect(
    await run(`audit prove balance ${IBAN} proof`).then(() =>
      run('audit verify proof --policy policy.txt'),
    ),
  ).toContain('the credits include any overdraft limit');
  // Released fields keep their meaning.
  expect(JSON.parse(await run(`balance ${IBAN} --json`))).toMatchObject({
    ...{ creditsPosted: '200000', debitsPosted: '17000', available: '183000' },
    ...{ ownBalance: '-17000', overdraftLimit: '200000' },
  });
});
