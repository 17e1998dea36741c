import { appendFileSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

const IBAN = 'DE02120300000000202051';

test("a clerk's day: each booking and each look has an author, through a kill, an erasure, archiving and a restore", async () => {
  const root = tempFolder(onTestFinished);
  const port = await freePortRange(106);
  let data = join(root, 'data');
  const up = async () => {
    const args = ['up', '--data', data, '--port', `${port}`, '--administrator', 'admin', '--json'];
    const cluster = new Command(onTestFinished, args);
    await cluster.says('stdout', /"servers"/, 90_000);
    return cluster;
  };
  const as = async (name: string, line: string) => {
    const [certs, servers] = [
      join(data, 'local-certs'),
      [0, 1, 2].map((i) => `127.0.0.1:${port + i}`),
    ];
    const tls = `--tls-ca ${certs}/ca.crt --tls-cert ${certs}/${name}.crt --tls-key ${certs}/${name}.key`;
    const end = await run(onTestFinished, `${line} --servers ${servers.join()} ${tls}`.split(' '));
    if (end.code !== 0) throw new Error(`${line}\n${end.stdout}${end.stderr}`);
    return end.stdout;
  };
  const issue = (name: string) =>
    run(onTestFinished, ['cert', 'client', name, '--dir', join(data, 'local-certs')]);
  const search = async (flags: string) => {
    const lines = (await as('auditor', `access log --jsonl ${flags}`)).split('\n').filter(Boolean);
    return lines
      .map((line) => JSON.parse(line))
      .map(({ who, call, outcome }) => `${who} ${call} ${outcome}`);
  };
  let cluster = await up();
  const staff = {
    manager: ['operator', 'lender', 'reader', 'compliance'],
    clerk: ['lender --logged', 'reader'],
    payments: ['onboarder', 'reader', 'writer'],
    lending: ['lender --unlogged', 'reader'],
    auditor: ['auditor', 'reader'],
  };
  for (const [name, roles] of Object.entries(staff)) {
    await issue(name);
    for (const role of roles) await as('admin', `access grant cert:${name} ${role}`);
  }
  const firstDay = new Date().toISOString().slice(0, 10);
  const terms = [{ product: 1, from: firstDay, rate: '12%', dayCount: 'ACT/360' }];
  const bank = {
    name: 'mini',
    ledger: 7001,
    scale: 2,
    currency: 'EUR',
    timeZone: 'UTC',
    firstDay,
    terms,
  };
  writeFileSync(join(root, 'bank.json'), JSON.stringify(bank));
  await as('manager', `bank open ${root}/bank.json`);
  await as('admin', 'ledger reserve mini');

  // One certificate onboards and pays, and can do nothing else.
  const open = async (more: string) =>
    JSON.parse(await as('payments', `account open ${more} --json`)).accountId;
  const [seven, eight] = [await open(`7 ${IBAN}`), await open('8')];
  for (const line of [
    'loan open 7 --product 1 --limit 100',
    'account close 8',
    'account open 8 --reopen',
    'account overdraft 7 500 --product 1',
  ])
    await expect(as('payments', line)).rejects.toThrow('permission_denied');

  await as('manager', 'loan open 7 --product 1 --limit 100');
  await as('clerk', 'loan repay 7 1000000 --pay-in --id 501 --text Secret');
  await as('lending', 'loan draw 7 10 --id 502');
  await as('payments', `transfer ${seven} ${eight} 5.00 --ledger 7001 --id 503`);
  await as('clerk', `balance ${IBAN}`);
  cluster.signalGroup('SIGKILL');
  await cluster.ended;
  cluster = await up();
  await as('manager', 'note erase 501');

  const statement = await as('auditor', `statement ${seven} --jsonl`);
  const paidIn = statement
    .split('\n')
    .map((line) => JSON.parse(line || '{}'))
    .find(({ change }) => change === '100000000');
  expect(await search(`--transfer ${paidIn.id}`)).toContain('cert:clerk Bank/Repay created');
  expect(await search('--transfer 501')).toContain('cert:clerk Bank/Repay ok');
  expect([await search('--transfer 502'), await search('--transfer 503')]).toEqual([[], []]);
  await as('auditor', `audit prove statement ${seven} ${root}/proof`);
  const visits = await search('--customer 7');
  expect(visits).toEqual(
    expect.arrayContaining([
      'cert:payments Bank/OpenAccount ok',
      'cert:manager Bank/OpenLoan ok',
      'cert:auditor Audit/Export begun',
      'cert:clerk Ledger/GetAccountBalance read',
      'cert:clerk Ledger/LookupAccounts read',
    ]),
  );
  expect((await search('--customer 8')).filter((line) => line.startsWith('cert:clerk'))).toEqual(
    [],
  );
  expect(await as('auditor', 'access log --jsonl')).not.toMatch(
    new RegExp(`Secret|${IBAN}|100000000"`),
  );

  // Finish each server's file, as its growth would, so that it can be archived.
  await as('admin', 'access revoke-name cert:lending');
  await expect(as('lending', 'status')).rejects.toThrow(/is revoked(?!.*bring the servers back)/s);
  await issue('backup');
  await as('admin', 'access grant cert:backup auditor');
  cluster.signal('SIGTERM');
  await cluster.ended;
  for (const server of ['hz1-1', 'hz2-2', 'sh1-3']) {
    const calls = join(data, server, 'data/access-log/calls');
    mkdirSync(calls, { recursive: true });
    const first = join(calls, '000000000000001.jsonl');
    appendFileSync(first, '');
    const lines = readFileSync(first, 'utf8').split(/(?<=\n)/);
    if (lines.length < 2) continue;
    writeFileSync(join(calls, `${String(lines.length).padStart(15, '0')}.jsonl`), lines.pop()!);
    writeFileSync(first, lines.join(''));
  }
  cluster = await up();
  await as('backup', `backup ${root}/backups --access-log`);
  expect(await search(`--customer 7 --backup ${root}/backups`)).toEqual(visits);
  cluster.signal('SIGTERM');
  await cluster.ended;

  renameSync(data, join(root, 'lost'));
  data = join(root, 'restored');
  expect((await run(onTestFinished, ['restore', `${root}/backups`, '--into', data])).code).toBe(0);
  await up();
  for (const name of ['auditor', 'clerk', 'lending']) await issue(name);
  expect(await search(`--transfer 501 --backup ${root}/backups`)).toContain(
    'cert:clerk Bank/Repay ok',
  );
  await expect(as('lending', 'access whoami')).rejects.toThrow('cert:lending is revoked');
  await as('admin', 'access enable');
  await as('clerk', `balance ${eight}`);
  expect(await search('--customer 8')).toContain('cert:clerk Ledger/GetAccountBalance read');
}, 400_000);
