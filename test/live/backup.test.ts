import {
  appendFileSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { loadCount, openLoad } from '../../bench/runner/load.ts';
import { until } from '../../live/until.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';
import { HAS_S3_SERVER, startS3 } from './support/s3.ts';

const MACHINES = ['a-1', 'b-2', 'c-3'];

/** Runs a command that must succeed, and gives its stdout. */
async function evenkeel(line: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
  const end = await run(onTestFinished, line.split(' '), env);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

async function errorOf(line: string, env: Readonly<Record<string, string>> = {}): Promise<unknown> {
  const end = await run(onTestFinished, [...line.split(' '), '--json'], env);
  expect(end.code, end.stdout).toBe(1);
  return JSON.parse(end.stderr.trim().split('\n').at(-1)!).error.code;
}

test('a backup under load with open crossings has all that was acknowledged before it', async () => {
  const sizes = '--transfers 20000 --accounts 1000 --rate 500 --rounds 1 --seconds 1';
  const report = JSON.parse(await evenkeel(`bench backup ${sizes} --json`));
  expect(report).toMatchObject({ ok: true, acknowledged_lost: 0, wrong: [] });
  expect(report.acknowledged).toBeGreaterThan(1_000);
  expect(report.added.records).toBeLessThan(report.whole.records);
}, 180_000);

test('a backup and a restore that are killed leave nothing that looks complete', async () => {
  const root = tempFolder(onTestFinished);
  const [place, into] = [join(root, 'backup'), join(root, 'restored')];
  const cluster = await startCluster(onTestFinished, join(root, 'cluster'));
  const clients = [connect(onTestFinished, cluster.addresses)];
  await loadCount(await openLoad(clients, { accounts: 100, crossings: 0.3 }), 100_000);
  const backup = `backup ${place} --servers ${cluster.addresses.join()}`;

  const slow = new Command(onTestFinished, `${backup} --max-rate 10000`.split(' '));
  const hasBlock = () =>
    existsSync(place) &&
    readdirSync(place, { recursive: true, encoding: 'utf8' }).some((path) =>
      path.endsWith('block-1.zst'),
    );
  await until('the first block', 60_000, hasBlock);
  slow.signal('SIGKILL');
  await slow.ended;
  expect(await errorOf(`restore ${place} --into ${into}`)).toBe('backup_cut_short');

  // The server that is asked first is gone, and the other two zones sign.
  cluster.kill(1, 'SIGKILL', { hold: true });
  await evenkeel(backup);
  expect(await evenkeel(`backup ${place} --list`)).toMatch(/broke off\n.* finished/);
  expect(await errorOf(`restore ${place} --into ${join(root, 'cluster')}`)).toBe('folder_in_use');

  const interrupted = async (signal: NodeJS.Signals) => {
    const restore = new Command(onTestFinished, ['restore', place, '--into', into]);
    await until('the first books', 60_000, () =>
      existsSync(join(into, 'restoring', 'unit-1.sqlite')),
    );
    restore.signal(signal);
    return restore.ended;
  };
  expect(await interrupted('SIGINT')).toMatchObject({ code: 130 });
  expect(existsSync(into)).toBe(false);
  await interrupted('SIGKILL');
  expect(await errorOf(`restore ${place} --into ${into}`)).toBe('folder_in_use');
  const up = await run(onTestFinished, ['up', '--data', into]);
  expect(up).toMatchObject({ code: 1, stderr: expect.stringContaining('folder_in_use') });
}, 240_000);

test('a guarded cluster comes back from an encrypted backup in a bucket on new machines, and auditors tie both together', async ({
  skip,
}) => {
  skip(!HAS_S3_SERVER, "SeaweedFS's `weed` is not on the PATH");
  const root = tempFolder(onTestFinished);
  const s3 = await startS3(onTestFinished, 'backups');
  const place = 's3://backups/retail';
  const port = await freePortRange(103);
  const layout = `${['rome/a', 'rome/b', 'oslo/c'].map((zone, i) => `--server ${zone}=127.0.0.1:${port + i}`).join(' ')} --config-dir . --data-dir data`;
  const [former, restored] = [join(root, 'former'), join(root, 'restored')];
  const inFormer = { ...s3, EVENKEEL_CLIENT: join(former, 'client.json') };
  const inRestored = { ...s3, EVENKEEL_CLIENT: join(restored, 'client.json') };
  const serve = (folder: string) =>
    new Command(onTestFinished, ['server', '--config', 'config.json'], {}, folder);
  const start = async (cluster: string) => {
    const servers = MACHINES.map((name) => serve(join(cluster, name)));
    for (const server of servers) await server.says('stdout', /"ready":true/, 60_000);
    return servers;
  };

  const [secret, identity] = [await generateX25519Identity(), join(root, 'identity.txt')];
  writeFileSync(identity, secret);
  const backup = `backup ${place} --recipient ${await identityToRecipient(secret)}`;

  await evenkeel(`init ${former} ${layout} --administrator ann --console`);
  const servers = await start(former);
  expect(await errorOf(backup, inFormer)).toBe('permission_denied');
  for (const role of ['writer', 'reader', 'auditor', 'operator', 'compliance'])
    await evenkeel(`access grant cert:ann ${role}`, inFormer);
  await evenkeel('survive city', inFormer);
  for (const id of [1, 2]) await evenkeel(`account create ${id} --ledger EUR --code 1`, inFormer);
  await evenkeel('transfer 1 2 10.00 --ledger EUR --id 77 --text Erika', inFormer);
  await evenkeel(backup, inFormer);
  for (const name of MACHINES)
    appendFileSync(join(former, name, 'audit-secret.txt'), `${'7'.repeat(64)}\n`);
  await evenkeel('audit rotate-keys', inFormer);
  await evenkeel('transfer 1 2 2.34 --ledger EUR', inFormer);
  const formerPolicy = join(root, 'former-policy.txt');
  writeFileSync(formerPolicy, await evenkeel('audit policy', inFormer));
  const { time, clusterId } = JSON.parse(
    await evenkeel(`${backup} --policy ${formerPolicy} --json`, inFormer),
  );
  await evenkeel('transfer 1 2 99.00 --ledger EUR', inFormer);
  await evenkeel(backup, inFormer);
  expect(await errorOf(`backup ${place}`, inFormer)).toBe('backup_encrypted');
  const erase = `note erase 77 --${backup} --identity ${identity}`;
  expect(await evenkeel(erase, inFormer)).toContain(`erased in ${place}`);
  for (const server of servers) server.signal('SIGKILL');
  await Promise.all(servers.map(({ ended }) => ended));
  rmSync(former, { recursive: true });

  const wrongSecret = { ...s3, AWS_SECRET_ACCESS_KEY: 'another one' };
  expect(await errorOf(`backup ${place} --verify`, wrongSecret)).toBe('store_failed');
  expect(await errorOf('backup s3://backups/other --verify', s3)).toBe('backup_foreign');
  await evenkeel(`backup ${place} --verify --identity ${identity}`, s3);
  await evenkeel(
    `restore ${place} --to ${time} --identity ${identity} --policy ${formerPolicy} --into ${restored} ${layout}`,
    s3,
  );
  await serve(join(restored, 'a-1')).says('stderr', /restored_books_missing/, 30_000);
  for (const name of MACHINES)
    renameSync(join(restored, `${name}-data`), join(restored, name, 'data'));
  await start(restored);

  // The grants have come back too, or none of these commands would be allowed.
  expect(await evenkeel('balance 2', inRestored)).toContain('12.34');
  const views = await evenkeel('status --json', inRestored);
  expect(views).toContain('"survives":"city"');
  expect(views).not.toContain('"survives":"zone"');
  expect(views).toContain(`"console":{"address":"127.0.0.1:${port + 25}"}`);
  expect(await evenkeel('access whoami', inRestored)).toMatch(/cert:ann.*administrator/s);
  await evenkeel('transfer 1 2 1.00 --ledger EUR', inRestored);
  expect(await errorOf(backup, inRestored)).toBe('backup_foreign');
  expect(await errorOf(erase, inRestored)).toBe('backup_foreign');
  const again = `${erase} --former-cluster ${clusterId}`;
  expect(await evenkeel(again, inRestored)).toMatch(/erased before; no text/);
  await evenkeel(`backup ${place}-2`, inRestored);
  const [policy, bundle] = [join(root, 'policy.txt'), join(root, 'bundle')];
  const since = `--since ${join(restored, 'former-checkpoint')}`;
  writeFileSync(policy, await evenkeel('audit policy', inRestored));
  await evenkeel(`audit export ${bundle} ${since}`, inRestored);
  const verdict = await evenkeel(
    `audit verify ${bundle} --policy ${policy} --former-policy ${formerPolicy} ${since}`,
  );
  expect(verdict).toMatch(/are unchanged at the start of evenkeel\/.*^VERIFIED$/ms);
}, 300_000);
