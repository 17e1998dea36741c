import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DeleteObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { loadCount, openLoad } from '../../bench/runner/load.ts';
import { until } from '../../live/until.ts';
import { shortKey } from '../../tools/backup/keys.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { balancesOf, expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';
import { HAS_S3_SERVER, s3ClientOf, startS3 } from './support/s3.ts';

/** Runs a command that must succeed, and gives its stdout. */
async function evenkeel(line: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
  const end = await run(onTestFinished, line.split(' '), env);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

test('a base is made again after a kill, and the cuts before it can go', async () => {
  const root = tempFolder(onTestFinished);
  const [place, into] = [join(root, 'backup'), join(root, 'restored')];
  const cluster = await startCluster(onTestFinished, join(root, 'cluster'));
  const clients = [connect(onTestFinished, cluster.addresses)];
  await loadCount(await openLoad(clients, { accounts: 100, crossings: 0.3 }), 20_000);
  const backup = `backup ${place} --servers ${cluster.addresses.join()}`;
  await evenkeel(backup);

  const env = { TMPDIR: tempFolder(onTestFinished) };
  const killed = new Command(onTestFinished, ['backup', place, '--base'], env);
  await until('temporary books', 60_000, () =>
    readdirSync(env.TMPDIR, { recursive: true, encoding: 'utf8' }).some((path) =>
      path.endsWith('.sqlite'),
    ),
  );
  killed.signal('SIGKILL');
  await killed.ended;
  const { epoch } = JSON.parse(await evenkeel(`backup ${place} --base --keep-codes 7 --json`, env));
  expect(readdirSync(env.TMPDIR).filter((name) => name.startsWith('evenkeel-base'))).toEqual([]);
  await evenkeel(backup);
  expect(await evenkeel(`backup ${place} --verify --deep`)).toMatch(/1 bases .* 1 were made anew/);
  for (const folder of (await evenkeel(`backup ${place} --forget-before ${epoch}`))
    .trim()
    .split('\n'))
    rmSync(join(place, folder), { recursive: true });
  await evenkeel(backup);
  expect(JSON.parse(await evenkeel(`restore ${place} --into ${into} --json`))).toMatchObject({
    baseEpoch: epoch,
    dropped: expect.arrayContaining([expect.objectContaining({ what: 'history' })]),
  });
  const copied = await evenkeel(`backup ${place}-2 --copy-base ${place} --from ${epoch}`);
  expect(copied).toMatch(/keeps 1\d\d accounts.* the codes .*7\.\nIt retires the ids from/s);
}, 240_000);

test('a cluster comes back from an encrypted base in a bucket, archives again, and proves its past', async ({
  skip,
}) => {
  skip(!HAS_S3_SERVER, "SeaweedFS's `weed` is not on the PATH");
  const root = tempFolder(onTestFinished);
  const file = (name: string): string => join(root, name);
  const s3 = await startS3(onTestFinished, 'backups');
  const [old, next] = ['s3://backups/old', 's3://backups/next'];
  const secret = await generateX25519Identity();
  writeFileSync(file('identity'), secret);
  const to = `--recipient ${await identityToRecipient(secret)}`;
  const by = `--identity ${file('identity')}`;
  const json = async (line: string) => JSON.parse(await evenkeel(`${line} --json`, s3));
  const begin = async (name: string) => {
    const cluster = await startCluster(onTestFinished, file(name), { archive: { minimumDays: 0 } });
    const at = `--servers ${cluster.addresses.join()}`;
    const client = connect(onTestFinished, cluster.addresses);
    const policy = file(`${name}/policy.txt`);
    const archive = async (place: string): Promise<number> => {
      const keys = `${by} --policy ${policy}`;
      const { epoch, horizon } = await json(`backup ${place} --base ${keys} ${to}`);
      const code = horizon.baseHash.slice(0, 12);
      await json(`archive --before ${epoch} --backup ${place} ${keys} --confirm ${code} ${at}`);
      return epoch;
    };
    return { cluster, at, client, policy, archive };
  };

  const former = await begin('former');
  const { a, b } = await openPlaced(former.client, { a: { unit: 1 }, b: { unit: 2 } });
  const [first, second, third] = [payment(a, b, 1n), payment(a, b, 2n), payment(a, b, 4n)];
  expectAllOk(await former.client.createTransfers([first]));
  await json(`backup ${old} ${to} ${former.at}`);
  const dropped = await identityToRecipient(await generateX25519Identity());
  await json(`backup ${file('two-keys')} ${to} --recipient ${dropped} ${former.at}`);
  const withOneKey = `backup ${file('two-keys')} ${to} ${former.at}`;
  expect(await run(onTestFinished, withOneKey.split(' '))).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(`${shortKey(dropped)} is no longer a recipient`),
  });
  const epoch = await former.archive(old);
  expectAllOk(await former.client.createTransfers([second]));
  await json(`backup ${old} ${to} ${former.at}`);
  await former.cluster.stop();

  const keys = `${by} --policy ${former.policy}`;
  expect(await json(`restore ${old} --into ${file('restored')} ${keys}`)).toMatchObject({
    baseEpoch: epoch,
  });
  const { client, at, policy, archive } = await begin('restored');
  const verify = (name: string, more = '') =>
    evenkeel(`audit verify ${file(name)} --policy ${policy}${more}`);
  const since = `--since ${file('restored/former-checkpoint')}`;
  const provesContinuity = async (name: string, from: number): Promise<void> => {
    expect((await json(`audit export ${file(name)} ${since} ${at}`)).fromEpoch).toBe(from);
    expect(await verify(name, ` --former-policy ${former.policy} ${since}`)).toMatch(
      /are unchanged at the start of/,
    );
  };
  await provesContinuity('bundle-1', epoch);
  const plain = `backup ${file('plain')} --copy-base ${old} ${keys}`;
  expect((await run(onTestFinished, plain.split(' '), s3)).stderr).toContain(
    `${old} is encrypted, but`,
  );
  await json(`backup ${next} --copy-base ${old} ${keys} ${to}`);
  await json(`backup ${next} ${to} ${at}`);
  const later = await archive(next);
  expectAllOk(await client.createTransfers([third]));
  await json(`backup ${next} ${to} ${at}`);
  await provesContinuity('bundle-2', later);
  for (const [{ id }, place] of [
    [first, old],
    [second, next],
  ] as const) {
    await evenkeel(`audit prove transfer ${id} ${file(`${id}`)} --backup ${place} ${by} ${at}`, s3);
    await verify(`${id}`);
  }
  const again = await client.createTransfers([first, second, third]);
  expect(again.map(({ status }) => status)).toEqual([
    'exists_archived',
    'exists_archived',
    'exists',
  ]);
  expect(await balancesOf(client, [b])).toEqual([7n]);
  const verifyNext = `backup ${next} --verify --deep ${by} --policy ${policy}`;
  expect(await json(verifyNext)).toMatchObject({ fromEpoch: epoch, bases: 2, remade: 1 });

  const bucket = s3ClientOf(s3.AWS_ENDPOINT_URL!);
  onTestFinished(() => bucket.destroy());
  for (const folder of (await json(`backup ${next} --forget-before ${later} ${by}`)).folders) {
    const list = new ListObjectsV2Command({ Bucket: 'backups', Prefix: `next/${folder}/` });
    for (const { Key } of (await bucket.send(list)).Contents!)
      await bucket.send(new DeleteObjectCommand({ Bucket: 'backups', Key }));
  }
  await json(`backup ${next} ${to} ${at}`);
  expect(await json(verifyNext)).toMatchObject({ fromEpoch: later, bases: 1 });
}, 300_000);
