import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  AccountFlag,
  block,
  blockAccount,
  chain,
  id,
  liftOf,
  type NewTransfer,
} from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import {
  EUR,
  expectAllOk,
  NO_OVERDRAFT,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';

/** Runs a command that must exit with `code`, and gives all that it printed. */
async function evenkeel(line: string, code = 0, env = {}): Promise<string> {
  const end = await run(onTestFinished, line.split(' '), env);
  expect(end.code, `${line}\n${end.stderr}${end.stdout.slice(-2_000)}`).toBe(code);
  return code === 0 ? end.stdout : end.stdout + end.stderr;
}

test('what a city booked while it was cut off is salvaged, and shown to an auditor', async () => {
  const root = tempFolder(onTestFinished);
  const file = (name: string): string => join(root, name);
  const settings = { limits: { segmentBytes: 4 << 20 } };
  const cluster = await startCluster(onTestFinished, file('bank'), settings, { drill: true });
  const [near, far] = [1, 3].map((id) => `--servers ${cluster.server(id).address}`);
  const [one, two, three] = [1, 2, 3].map((id) => join(cluster.server(id).folder, 'data'));
  const client = connect(onTestFinished, cluster.addresses.slice(0, 2));
  await openBank(client);
  const { ann, bob, eve } = await openPlaced(client, {
    ann: { unit: 1, flags: NO_OVERDRAFT, balance: 100n },
    bob: { unit: 2 },
    eve: { unit: 3 },
  });

  const ledgers = [
    { number: 7, currency: 'kept', scale: 2, currencyCode: 'CNY' },
    { number: 8, currency: 'lost', scale: 2, currencyCode: 'USD' },
  ];
  await client.createLedger(ledgers[0]!);

  // The far server's books wait for rounds, and it still seals, cosigns, exports and backs up.
  writeFileSync(file('former-policy'), await evenkeel(`audit policy ${near}`));
  await evenkeel(`backup ${file('backup')} ${far}`);
  const noted = { ...payment(bob, eve, 1n), note: { text: 'erased while cut off' } };
  expectAllOk(await client.createTransfers([noted]));
  await evenkeel(`audit export ${file('before')} ${far}`);
  expect(readFileSync(file('before/epochs/checkpoint'), 'utf8')).toContain('/sh1/server-3');

  await cluster.setLinks([1, 2].map((from) => ({ from, to: 3, cut: true, bothWays: true })));
  const lost: NewTransfer[] = [payment(ann, bob, 100n)];
  for (let i = 0; i < 1_500; i += 1)
    lost.push(...chain([payment(bob, eve, 2n), payment(eve, bob, 1n)]));
  // A chain that a server has tried twice does not answer `ok`.
  await client.createTransfers(lost);
  expect(await client.lookupTransfers(lost.map(({ id }) => id))).toHaveLength(lost.length);
  await evenkeel(`audit export ${file('beyond')} ${near}`);
  const kept = file('kept-checkpoint');
  cpSync(file('beyond/epochs/checkpoint'), kept);
  await evenkeel(`audit export ${file('alone')} --to 1 ${far}`);
  expect(await evenkeel(`audit export ${file('none')} --wait 2 ${far}`, 1)).toContain(
    'unavailable',
  );

  const note = { text: '工资', metadata: { month: '1' }, valueDay: '2026-01-31' };
  const last = Array.from({ length: 50 }, () => ({ ...payment(bob, eve, 3n), note }));
  expectAllOk(await client.createTransfers(last));
  await client.createLedger(ledgers[1]!);
  const toAnn = payment(bob, ann, 7n);
  expectAllOk(await client.createTransfers([toAnn]));
  const blocks = (['debits', 'credits'] as const).map((sides) =>
    block({ id: id(), accountId: eve, ledger: EUR, sides, reason: 'court order' }),
  );
  expectAllOk(await client.createAccounts([blockAccount(EUR)]));
  expectAllOk(await client.createTransfers([...blocks, liftOf(blocks[1]!, { id: id() })]));
  await client.eraseNotes([noted.id, last[0]!.id, blocks[0]!.id]);
  for (const id of [1, 2, 3]) cluster.kill(id, 'SIGKILL', { hold: true });
  await until('the servers to end', 10_000, () => cluster.servers.every(({ pid }) => !pid));
  const config = configFileOf(cluster.server(3).folder);
  const { confirmation } = JSON.parse(await evenkeel(`promote --config ${config} --json`));
  const confirm = `promote --config ${config} --confirm ${confirmation} --reason flood --json`;
  const { report } = JSON.parse(await evenkeel(confirm)).files;
  // Once it runs again, the server may clear its log of the erased notes.
  cpSync(one!, file('corrupt'), { recursive: true });
  const old = new Command(onTestFinished, [
    'server',
    '--config',
    configFileOf(cluster.server(1).folder),
  ]);
  await connect(onTestFinished, [cluster.server(1).address]).topology();
  expect(await evenkeel(`salvage ${one} --report ${report} ${near}`, 1)).toContain(
    'server_running',
  );
  expect(await evenkeel(`salvage ${two} --report ${report} ${near}`, 1)).toContain('not_successor');
  const administrator = { EVENKEEL_ACCESS_ADMINISTRATORS: '["local"]' };
  const server = new Command(onTestFinished, ['server', '--config', config], administrator);
  await server.says('stdout', /"ready":true/, 60_000);
  // The successor tells the old server that it is superseded.
  await old.ended;
  const successor = connect(onTestFinished, [cluster.server(3).address]);
  expectAllOk(await successor.createTransfers([payment(ann, eve, 1n)]));
  expect(await successor.ledgers()).toContainEqual(ledgers[0]);
  await successor.createAccounts([blockAccount(EUR)]);
  const newer = block({ id: id(), accountId: ann, ledger: EUR, sides: 'credits', reason: 'new' });
  expectAllOk(await successor.createTransfers([newer]));

  const disks = () => [one!, two!].map(folderDigest);
  const before = disks();
  const salvage = `salvage ${one} ${two} --report ${report} ${far}`;
  expect(await evenkeel(`salvage ${three} --report ${report} ${far}`, 1)).toContain(
    'other_cluster',
  );
  const changed = { ...JSON.parse(readFileSync(report, 'utf8')), reason: 'a drill' };
  writeFileSync(file('changed.json'), JSON.stringify(changed));
  expect(await evenkeel(`salvage ${one} --report ${file('changed.json')} ${far}`, 1)).toMatch(
    /bad_report.*was changed/,
  );

  const segment = readdirSync(file('corrupt/log'))
    .sort()
    .find((name) => /\d{4}/.test(name))!;
  const bytes = readFileSync(file(`corrupt/log/${segment}`));
  writeFileSync(file(`corrupt/log/${segment}`), bytes.fill(0xa5, 128 << 10, 160 << 10));
  const partly = `salvage ${file('corrupt')} --report ${report} ${far}`;
  expect(await evenkeel(`${partly} --json`, 1)).toMatch(/"kind":"summary","ok":false/);
  expect(await evenkeel(partly, 1)).toMatch(
    /^present +committed .*^missing +committed +transfer .* 1\.00 EUR from .*server 1 is corrupt.*other old servers \(2\)/ms,
  );

  await successor.grant({ name: 'local', role: 'reader' });
  await successor.grant({ name: 'local', role: 'auditor' });
  await successor.grant({ name: 'local', role: 'writer', ledgers: [EUR] });
  await successor.enableRights();
  expect(await evenkeel(`${salvage} --book`, 1)).toContain('needs the role writer for all ledgers');
  await successor.grant({ name: 'local', role: 'writer' });
  await successor.grant({ name: 'local', role: 'operator' });
  const killed = new Command(onTestFinished, `${salvage} --book`.split(' '));
  await killed.says('stdout', /booked now/, 30_000);
  killed.signal('SIGKILL');
  await killed.ended;
  const book = async () => {
    const { code, stdout } = await run(onTestFinished, `${salvage} --book --json`.split(' '));
    expect(code).toBe(1);
    return stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  };
  expect((await book()).flatMap(({ notSent }) => notSent ?? [])).toEqual([
    'account_blocked',
    ...Array(5).fill('needs_compliance'),
  ]);
  await successor.grant({ name: 'local', role: 'compliance' });
  const lines = await book();
  expect(lines.at(-1)).toMatchObject({ ok: false, toCheck: 2, warnings: [] });
  expect(await successor.ledgers()).toContainEqual(ledgers[1]);
  expect(lines.find(({ check }) => check)).toMatchObject({ amount: '100', outcome: 'refused' });
  const all = [...lost.slice(1), ...last].map(({ id }) => id);
  expect(await successor.lookupTransfers(all)).toHaveLength(all.length);
  expect(await successor.lookupAccounts([bob])).toMatchObject([
    { debitsPosted: 3_151n, creditsPosted: 1_500n },
  ]);
  const ids = [noted, last[0]!, last[1]!, blocks[0]!].map((transfer) => transfer.id);
  expect((await successor.lookupTransfers(ids, { notes: true })).map((one) => one.note)).toEqual([
    { erased: true },
    { erased: true, valueDay: note.valueDay },
    note,
    { erased: true },
  ]);
  expect(await successor.lookupAccounts([eve])).toMatchObject([
    { flags: AccountFlag.debitsBlocked },
  ]);

  const exported = await evenkeel(`${salvage} --bundle ${file('lost')} --since ${kept} --json`);
  await evenkeel(`audit export ${file('after')} --from ${JSON.parse(exported).fromEpoch} ${far}`);
  writeFileSync(file('policy'), await evenkeel(`audit policy ${far}`));
  const policies = `--policy ${file('policy')} --former-policy ${file('former-policy')}`;
  expect(
    await evenkeel(
      `audit verify ${file('after')} ${policies} --dropped ${file('lost')} --since ${kept}`,
    ),
  ).toMatch(
    /PASS former older checkpoint.*unit-1 dropped: .* 1 of them transfers.*unit-3 dropped: .* 3000 of them transfers.*^VERIFIED$/ms,
  );
  expect(disks()).toEqual(before);
}, 180_000);
