import { appendFileSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { loadCount, openLoad } from '../../bench/runner/load.ts';
import { id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { EPOCHS_LOG, storeFile } from '../../server/audit/log/store.ts';
import { memberChannels, namedServers, openTls } from '../../server/node/process/members.ts';
import { loadConfig } from '../../server/system/config/config.ts';
import { ServerCalls } from '../../server/system/net/server-calls.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

const WAIT_MS = 60_000;

test.for([
  ['an export', 0],
  ['the check', 4_000],
] as const)(
  '%s finds corrupt audit files, which the server rebuilds',
  { timeout: 180_000 },
  async ([, booksCheckMs]) => {
    const folder = tempFolder(onTestFinished);
    const cluster = await startCluster(onTestFinished, folder, { limits: { booksCheckMs } });
    const load = await openLoad([connect(onTestFinished, cluster.addresses)], {
      accounts: 400,
      batch: 4_000,
    });
    await loadCount(load, 40_000);
    await cluster.seal(WAIT_MS);
    // The audit store writes a due index entry (mark) with the next record. One written after
    // the damage would be intact, and the only one that an export reads.
    await cluster.seal(WAIT_MS);
    const rebuilds = () =>
      cluster.servers.map(
        (one) =>
          readFileSync(join(one.folder, 'server.log'), 'utf8').split('being rebuilt').length - 1,
      );
    const ask = (...words: string[]) =>
      run(onTestFinished, [...words, '--servers', cluster.addresses[0]!]);
    const policy = ['--policy', join(folder, 'policy.txt')];
    const damages = [
      [1, 'UPDATE mark SET row = row - 1 WHERE leaf > 0'],
      [0, 'UPDATE log SET key = upper(key)'],
    ] as const;
    for (const [i, [log, sql]] of damages.entries()) {
      new Sqlite(storeFile(join(cluster.server(1).folder, 'data'), log)).exec(sql).close();
      const isFound = () => rebuilds()[0]! > i;
      if (booksCheckMs > 0) await until('the finding', WAIT_MS, isFound);
      const bundle = join(folder, `bundle-${i}`);
      expect(await ask('audit', 'export', bundle)).toMatchObject({ code: 0 });
      expect(await run(onTestFinished, ['audit', 'verify', bundle, ...policy])).toMatchObject({
        code: 0,
      });
      await until('the finding', WAIT_MS, isFound);
    }
    const backup = join(folder, 'backup');
    expect(await ask('backup', backup)).toMatchObject({ code: 0 });
    expect(await run(onTestFinished, ['backup', backup, '--verify', ...policy])).toMatchObject({
      code: 0,
    });
    expect(rebuilds()).toEqual([2, 0, 0]);
  },
);

test('another replica signs for a leader whose audit log has stopped', async () => {
  const folder = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, folder);
  cluster.kill(1, 'SIGKILL', { hold: true });
  for (const name of ['cosigner.key', 'cosigner.key.copy'])
    writeFileSync(join(cluster.server(1).folder, 'data/audit', name), 'garbage');
  await cluster.restart(1);
  const client = connect(onTestFinished, cluster.addresses);
  const led = async () =>
    (await client.topology()).units.find(({ id, leaderServerId }) => id > 0 && leaderServerId === 1)
      ?.id;
  await until('its lead', WAIT_MS, async () => (await led()) !== undefined);
  const unit = await led();
  const line = ['audit', 'export', join(folder, 'bundle'), '--servers', cluster.addresses[1]!];
  expect(await run(onTestFinished, line)).toMatchObject({ code: 0 });
  const checkpoint = readFileSync(join(folder, `bundle/unit-${unit}/checkpoint`), 'utf8');
  expect(checkpoint.match(/server-\d/g)!.sort()).toEqual(['server-2', 'server-3']);
});

test('an idle cluster is healthy again once no server offers a wrong root any more', async () => {
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
  const client = connect(onTestFinished, cluster.addresses);
  const { a, b } = await openPlaced(client, { a: { unit: 1 }, b: { unit: 2 } });
  expectAllOk([await client.transfer(payment(a, b, 1n))]);
  await cluster.seal(WAIT_MS);
  const status = () => run(onTestFinished, ['status', '--servers', cluster.addresses.join()]);
  // Only servers may ask for a cosignature, so the test calls with the certificate of server 1.
  const config = loadConfig(configFileOf(cluster.server(1).folder));
  const tls = await openTls(config, () => {});
  const channels = memberChannels(() => namedServers(config, null), tls);
  const calls = new AuditCalls(new ServerCalls(channels));
  onTestFinished(() => calls.close());
  const address = cluster.addresses[1]!;
  const isSigned = async () => (await calls.checkpoint(address, EPOCHS_LOG)) !== null;
  await until('the checkpoint', WAIT_MS, isSigned);

  // A server with a corrupt log makes this request once, and then rebuilds the log.
  const wrongHead = { log: EPOCHS_LOG, size: 1, root: new Uint8Array(32) };
  expect(await calls.cosign(address, [wrongHead], WAIT_MS)).toMatchObject([{ differs: true }]);
  const warned = await status();
  expect(warned.code).toBe(1);
  expect(warned.stdout + warned.stderr).toContain('another server has different records');
  await until('a healthy cluster', WAIT_MS, async () => (await status()).code === 0);
}, 180_000);

test('all servers lose their audit logs after archiving and new keys, and continue the same logs', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), {
    archive: { minimumDays: 0 },
  });
  const client = connect(onTestFinished, cluster.addresses);
  const evenkeel = async (line: string): Promise<string> => {
    const env = { EVENKEEL_SERVERS: cluster.addresses.join() };
    const end = await run(onTestFinished, line.split(' '), env);
    expect(end.code, `${line}\n${end.stderr}${end.stdout}`).toBe(0);
    return end.stdout;
  };
  const { a, b } = await openPlaced(client, { a: { unit: 1 }, b: { unit: 2 } });
  const book = async (): Promise<bigint> => {
    const payments = Array.from({ length: 600 }, () => payment(a, b, 1n));
    expectAllOk(await client.createTransfers(payments));
    return payments[0]!.id;
  };
  const old = await book();
  await evenkeel(`audit export ${root}/before`);
  const rotateKeys = async (digit: string): Promise<void> => {
    appendFileSync(join(root, 'bank/audit-secret.txt'), `${digit.repeat(64)}\n`);
    await evenkeel('audit rotate-keys');
    await book();
  };
  await rotateKeys('7');
  // This id is from a clock that is a year fast, so no horizon retires it yet.
  const early = { ...payment(a, b, 1n), id: id() + ((365n * 86_400_000n) << 80n) };
  expectAllOk([await client.transfer(early)]);
  await evenkeel(`backup ${root}/backup`);
  await client.archive(JSON.parse(await evenkeel(`backup ${root}/backup --base --json`)).horizon);
  for (const address of cluster.addresses) {
    const lone = connect(onTestFinished, [address]);
    await until('the end of deleting', WAIT_MS, async () => {
      const { archive } = await lone.topology();
      return archive?.adoptedUnitIds.length === UNITS && archive.deletingUnitIds.length === 0;
    });
  }
  await book();
  await rotateKeys('8');
  await evenkeel(`audit export ${root}/latest`);
  writeFileSync(join(root, 'policy.txt'), await evenkeel('audit policy'));

  for (const server of cluster.servers) cluster.kill(server.id, 'SIGKILL', { hold: true });
  await until('the servers to end', WAIT_MS, () => cluster.servers.every(({ pid }) => !pid));
  for (const { folder } of cluster.servers) {
    const files = globSync(join(folder, 'data/audit/*.sqlite*'));
    expect(files.length).toBeGreaterThan(UNITS);
    for (const file of files) rmSync(file);
  }
  await Promise.all(cluster.servers.map((server) => cluster.restart(server.id)));

  expect((await client.transfer(early)).status).toBe('exists_archived');
  const since = ['before', 'latest']
    .map((name) => `--since ${root}/${name}/epochs/checkpoint`)
    .join(' ');
  const policy = `--policy ${root}/policy.txt`;
  await evenkeel(`audit export ${root}/after ${since}`);
  await evenkeel(`audit verify ${root}/after ${policy} ${since} --strict`);
  await evenkeel(`audit prove transfer ${old} ${root}/proof --backup ${root}/backup`);
  await evenkeel(`audit verify ${root}/proof ${policy}`);
  await evenkeel(`backup ${root}/backup`);
  await evenkeel(`backup ${root}/backup --verify ${policy}`);
}, 240_000);
