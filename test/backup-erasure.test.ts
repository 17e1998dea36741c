import {
  chownSync,
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { draw, repay } from '../bank/index.ts';
import { EvenkeelClient, id, pending, voidOf } from '../client/index.ts';
import { until } from '../live/until.ts';
import { Access } from '../proto/evenkeel/v1/access_pb.ts';
import { GuardedCluster, ROOT } from '../server/api/access/testing/cluster.ts';
import { asWords } from '../server/core/words.ts';
import { Backup } from '../tools/backup/backup.ts';
import { makeBase } from '../tools/backup/bases/make.ts';
import { BackupChain } from '../tools/backup/chain.ts';
import { eraseInBackup } from '../tools/backup/erase/erase.ts';
import type { EraseScope } from '../tools/backup/erase/files.ts';
import { withNoteCopies } from '../tools/backup/erase/note-copies.ts';
import { baseSince } from '../tools/backup/erase/runs.ts';
import { identitiesOf } from '../tools/backup/keys.ts';
import { encodeRewritten } from '../tools/backup/rewritten-notes.ts';
import { FolderStore } from '../tools/backup/store/folder-store.ts';
import { newBank } from './bank-setup.ts';
import { Command, run } from './live/support/command.ts';
import { filesWith } from './live/support/erased.ts';

const LEDGER = 7_001;
const NAMES = ['Paula', 'Holger', 'Erika', 'Dora', 'Konrad'];
const settings = { administrators: [ROOT, 'cert:bob'], archive: { minimumDays: 0 } };
const cluster = await GuardedCluster.start(1, settings);
const client = new EvenkeelClient({ addresses: cluster.addresses });
afterAll(async () => {
  client.close();
  await cluster.remove();
});
for (const role of [
  'reader',
  'writer',
  'operator',
  'auditor',
  'administrator',
  'compliance',
] as const)
  await cluster.grant('local', role);
await until('the newest rules', 60_000, async () => {
  const { units, ruleVersion } = await client.topology();
  return units.every((unit) => unit.ruleVersion === ruleVersion);
});

const key = await generateX25519Identity();
const identities = await identitiesOf([{ key, source: 'test' }]);
writeFileSync(cluster.path('identity'), key);
const identity = `--identity ${cluster.path('identity')}`;
const recipient = `--recipient ${await identityToRecipient(key)}`;
const [plain, locked] = [cluster.path('plain'), cluster.path('locked')];

async function evenkeel(line: string, code = 0, env = {}): Promise<string> {
  const all = { EVENKEEL_SERVERS: cluster.addresses[0]!, ...env };
  const end = await run(onTestFinished, line.split(' '), all);
  expect(end.code, end.stderr).toBe(code);
  return code === 0 ? end.stdout : end.stderr + end.stdout;
}

async function namesIn(place: string): Promise<string[]> {
  const paths = (await new FolderStore(place).list()).filter((path) => path.includes('.zst'));
  const contents = await Array.fromAsync(paths, async (path) => {
    const bytes = readFileSync(join(place, path));
    return zstdDecompressSync(path.includes('.age') ? (await identities.decrypt(bytes))! : bytes);
  });
  return NAMES.filter((name) => contents.some((bytes) => bytes.includes(name)));
}

async function scopeOf(place: string): Promise<EraseScope> {
  return {
    backup: await Backup.open(new FolderStore(place), null),
    clusterIds: [(await client.topology()).clusterId],
    isAllowed: () => true,
    onFolder: () => {},
  };
}

async function verify(place: string): Promise<string[]> {
  const chain = await BackupChain.open(new FolderStore(place), null, null, identities, 'first');
  await chain.verify(() => {});
  return chain.rewritten;
}

const bank = await newBank(client, LEDGER);
for (const name of ['cert:emil', 'token:eve'])
  await cluster.grant(name, 'compliance', { ledgers: [LEDGER] });
const loan = await bank.lend(100n, 2);
await bank.close(0);
const payment = (text: string) => ({
  ...loan.transfer(99, bank.institution.own('cash'), loan.account('current'), 1n),
  id: id(),
  note: { text },
});
const [rent, hold, fee] = [payment('Paula'), pending(payment('Holger')), payment('Konrad')];
const voided = voidOf(hold, { id: id() });
for (const one of [rent, hold, voided, fee]) await client.transfer(one);
const [repayment, drawing] = [id(), id()];
await repay(loan, { id: repayment, amount: 5n, paysIn: true, note: { partyName: 'Erika' } });
await draw(loan, { id: drawing, amount: 5n, note: { partyName: 'Dora' } });
const { rows: members } = await client.transferPage({ userData128: repayment, notes: true });
const member = members.findLast(({ note }) => note !== undefined)!;

it('leaves archived notes in the backup, and says how to erase them', async () => {
  await evenkeel(`backup ${locked} ${recipient}`);
  await evenkeel(`backup ${plain}`);
  await client.archive(JSON.parse(await evenkeel(`backup ${plain} --base --json`)).horizon);
  await until('the end of deleting', 60_000, async () => {
    const { archive } = await client.topology();
    return archive?.adoptedUnitIds.length === 2 && archive.deletingUnitIds.length === 0;
  });
  expect(await evenkeel(`note erase ${rent.id}`, 1)).toContain('give --backup');
  expect(await namesIn(plain)).toEqual(NAMES);
});

it("touches no other cluster's backup, and no other ledger's notes", async () => {
  const scope = await scopeOf(plain);
  const erase = (change: Partial<EraseScope>) =>
    eraseInBackup({ ...scope, ...change }, new FolderStore(plain), undefined, [rent.id]);
  await expect(erase({ clusterIds: ['other'] })).rejects.toThrow('--former-cluster');
  await erase({ isAllowed: (ledger) => ledger !== LEDGER });
  expect(await namesIn(plain)).toEqual(NAMES);
});

it('leaves an intact backup wherever it is killed, and finds corruption and forged texts afterwards', async () => {
  const place = cluster.path('killed');
  cpSync(plain, place, { recursive: true });
  const scope = await scopeOf(place);
  const ids = await withNoteCopies(scope, [rent.id, repayment, drawing]);
  const dying = new FolderStore(place);
  dying.put = async (path, bytes) => {
    await scope.backup.store.put(path, bytes);
    throw new Error('killed');
  };
  let kills = 0;
  for (
    ;
    (await eraseInBackup(scope, dying, undefined, ids).catch(String)) === 'Error: killed';
    kills += 1
  )
    await verify(place);
  expect(kills).toBeGreaterThan(1);
  expect(await namesIn(place)).toEqual(['Holger', 'Konrad']);

  const file = (await verify(place))
    .map((path) => join(place, path))
    .find((path) => zstdDecompressSync(readFileSync(path)).includes('Konrad'))!;
  const bytes = readFileSync(file);
  const forged = zstdDecompressSync(bytes);
  forged.write('C', forged.indexOf('Konrad'));
  for (const wrong of [
    bytes.subarray(0, -40),
    bytes.with(20, bytes[20]! ^ 1),
    encodeRewritten(asWords(forged)),
  ]) {
    writeFileSync(file, wrong);
    await expect(verify(place)).rejects.toThrow('backup_changed');
  }
});

it('erases all copies, also in bases and in what killed runs have left', async () => {
  const cut = join(plain, readdirSync(plain).find((name) => !name.includes('base'))!);
  cpSync(cut, `${cut}0`, { recursive: true });
  rmSync(`${cut}0/MANIFEST`);
  for (const path of await new FolderStore(cut).list())
    if (path.includes('notes')) cpSync(join(cut, path), `${cut}0/${path}.1.tmp`);
  const out = await evenkeel(
    `note erase ${rent.id} ${voided.id} ${member.id} --backup ${plain} --json`,
  );
  expect(JSON.parse(out.split('\n')[0]!)).toMatchObject({
    status: 'archived',
    ok: true,
    erasedInBackup: true,
  });
  expect(await namesIn(plain)).toEqual(['Dora', 'Konrad']);
  expect(await client.eraseNotes([repayment])).toMatchObject([{ status: 'already_erased' }]);
  await evenkeel(`backup ${plain}`);
  expect(await evenkeel(`backup ${plain} --verify --deep`)).toMatch(
    /Notes were erased in \d files.*1 were made anew/s,
  );
  await evenkeel(`audit prove transfer ${rent.id} ${cluster.path('proof')} --backup ${plain}`);
});

it('does not call a text gone while a backup may yet store it', async () => {
  const place = cluster.path('busy');
  cpSync(plain, place, { recursive: true });
  const { folder } = await (await scopeOf(place)).backup.folders.newest();
  rmSync(join(place, folder, 'MANIFEST'));
  expect(await evenkeel(`note erase ${rent.id} --backup ${place}`, 1)).toContain('is unfinished');
});

it('nor while a base is made, from the moment that it reads', async () => {
  const path = cluster.path('basing');
  cpSync(plain, path, { recursive: true });
  const { backup } = await scopeOf(path);
  const halt = () => {
    throw new Error('halted');
  };
  const options = { before: null, from: null, rules: [], keepsIds: true };
  await expect(makeBase(backup, { ...options, onProgress: halt, onWarning: halt })).rejects.toThrow(
    'halted',
  );
  const begun = baseSince(backup, (await scopeOf(path)).backup)!;
  expect(begun).toContain('-base-');
  const erase = `note erase ${rent.id} --backup ${path}`;
  expect(await evenkeel(erase, 1)).toContain(`${begun} is unfinished`);
  // A run that overtakes the first does not end it.
  await evenkeel(`backup ${path} --base`);
  expect(await evenkeel(erase, 1)).toContain(`${begun} is unfinished`);
  rmSync(join(path, begun), { recursive: true });
  await evenkeel(erase);
});

it("erases a predecessor cluster's notes that its successor never had, and keeps the files' owner", async () => {
  const successor = await GuardedCluster.start(1, { administrators: [] });
  const other = new EvenkeelClient({ addresses: successor.addresses });
  onTestFinished(async () => {
    other.close();
    await successor.remove();
  });
  const { clusterId, clusterVersion } = await client.topology();
  await until(
    'its version',
    60_000,
    async () => (await other.topology()).clusterVersion === clusterVersion,
  );
  const place = cluster.path('former');
  cpSync(plain, place, { recursive: true });
  const files = (await new FolderStore(place).list()).map((path) => join(place, path));
  const owner = process.getuid!() || 4_711;
  for (const file of files) chownSync(file, owner, process.getgid!());
  const erase = `note erase ${drawing} --backup ${place} --former-cluster ${clusterId}`;
  await evenkeel(erase, 0, { EVENKEEL_SERVERS: successor.addresses[0] });
  expect(await namesIn(place)).toEqual(['Konrad']);
  expect(files.filter((file) => statSync(file).uid !== owner)).toEqual([]);

  // A transfer that is open at a cut, and refused later, leaves a note and no record of a transfer.
  for (const name of readdirSync(place).filter((one) => one.includes('-base-')))
    rmSync(join(place, name), { recursive: true });
  for (const file of files.filter((one) => one.includes('/block-'))) rmSync(file);
  const scope = { ...(await scopeOf(place)), isAllowed: (ledger: number) => ledger !== LEDGER };
  await eraseInBackup(scope, new FolderStore(place), undefined, [], [fee.id]);
  expect(await namesIn(place)).toEqual(['Konrad']);
  const unbooked = erase.replace(`${drawing}`, `${fee.id}`);
  const said = await evenkeel(unbooked, 1, { EVENKEEL_SERVERS: successor.addresses[0] });
  expect(said).toContain('not found; erased in');
  expect(await namesIn(place)).toEqual([]);
});

it('waits for a second person, and needs the keys of an encrypted backup', async () => {
  await client.enableRights({ keepLocal: true, fourEyes: true });
  writeFileSync(cluster.path('token'), await cluster.provider.sign('eve'));
  const asEve = `--tls-ca ${cluster.pki.caFile} --token-file ${cluster.path('token')}`;
  const erase = `note erase ${rent.id} ${drawing} --backup ${locked} ${identity} ${asEve}`;
  expect(await evenkeel(erase, 1)).toContain('other_recipients');
  expect(await evenkeel(`${erase} ${recipient}`, 1)).toMatch(/until you repeat.*access approve 1/s);
  expect(await namesIn(locked)).toEqual(NAMES);
  await (await cluster.as('cert:emil')).call(Access.method.approve, { number: 1 });
  await evenkeel(`${erase} ${recipient}`);
  expect(await namesIn(locked)).toEqual(['Holger', 'Erika', 'Konrad']);
});

it('restores a time before the horizon without the erased texts', async () => {
  const folder = cluster.path('rehearsal');
  const out = await evenkeel(`restore ${locked} ${identity} --into ${folder}`);
  expect(out).toContain('notes that were erased in');
  expect(out).toContain(`export EVENKEEL_CLIENT='${folder}/client.json'`);
  expect(NAMES.filter((name) => filesWith(name, { folder }).length > 0)).toEqual([
    'Holger',
    'Erika',
    'Konrad',
  ]);
});

it("keeps the commands for a cluster of 'up' from production", async () => {
  const folder = cluster.path('local');
  const words = ['up', '--single', '--units', '1', '--port', '0', '--data', folder];
  const up = new Command(onTestFinished, words, { EVENKEEL_SERVERS: cluster.addresses[0]! });
  await up.says('stdout', /another cluster.*client.json'/, 120_000);
  const env = { EVENKEEL_CLIENT: /EVENKEEL_CLIENT='(.*)'/.exec(up.stdout)![1]! };
  const create = 'account create 5 --ledger EUR --code 1';
  expect(await evenkeel(`${create} --wait 2`, 1, env)).toContain('other_cluster');
  expect(await evenkeel(`backup ${cluster.path('stray')} --wait 2`, 1, env)).toContain(
    'other_cluster',
  );
  await evenkeel(create, 0, { ...env, EVENKEEL_SERVERS: '' });
  expect(await client.lookupAccounts([5n])).toEqual([]);
});
