import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../live/until.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import { Installation, RELEASE_0_2, SETTINGS_0_2, whyNoRelease } from './support/releases.ts';

const WAIT_MS = 60_000;
const FAR = 5;

async function runs(program: readonly string[], line: string): Promise<string> {
  const command = new Command(onTestFinished, line.split(' '), {}, undefined, program);
  const end = await command.ended;
  expect(end.code, `${line}\n${command.stderr}${command.stdout}`).toBe(0);
  return command.stdout;
}

test('a cluster of 0.2.0 gives up one of its two full replicas, and the other is promoted', async ({
  skip,
}) => {
  const lack = whyNoRelease(RELEASE_0_2);
  skip(lack !== null, lack ?? '');
  const root = tempFolder(onTestFinished);
  const at = (...path: string[]) => join(root, ...path);
  const installation = new Installation(root, RELEASE_0_2);
  const old = installation.programOf(RELEASE_0_2);
  const cluster = await startCluster(onTestFinished, at('cluster'), SETTINGS_0_2, {
    command: installation.command,
    serversPerZone: [2, 2, 1],
  });
  const client = connect(onTestFinished, cluster.addresses);
  const on = (server: number) => `--servers=${cluster.server(server).address}`;
  const all = `--servers=${cluster.addresses.join()}`;
  const lacksUnits = (server: number) => {
    const own = connect(onTestFinished, [cluster.server(server).address]);
    return until(`server ${server} to give up units`, WAIT_MS, async () =>
      (await own.topology()).units.some(({ hasCopy }) => !hasCopy),
    );
  };
  await until('two keepers', WAIT_MS, async () => (await client.topology()).keepers.length === 2);
  const { keepers } = await client.topology();
  expect(keepers).toContain(FAR);
  const near = keepers[0]!;
  const others = [1, 2, 3, 4].filter((server) => server !== near);
  await lacksUnits(others[0]!);

  const accounts = await Promise.all(Array.from({ length: UNITS }, (_, i) => idIn(client, i + 1)));
  expectAllOk(await client.createAccounts(accounts.map((id) => ({ id, ledger: EUR, code: 1 }))));
  const book = async () => {
    const transfers = accounts.map((from, i) => payment(from, accounts[(i + 1) % UNITS]!, 1n));
    expectAllOk(await client.createTransfers(transfers));
  };
  const backUp = async (servers: string) => {
    await book();
    await runs(old, `backup ${at('backup')} ${servers}`);
  };
  await backUp(all);
  await runs(old, `audit export ${at('before')} ${all}`);
  const since = `--since ${at('before/epochs/checkpoint')}`;

  for (const { id } of cluster.servers) cluster.kill(id, 'SIGTERM', { hold: true });
  await until('all servers to end', WAIT_MS, () => cluster.servers.every(({ pid }) => !pid));
  installation.install();
  await Promise.all(cluster.servers.map(({ id }) => cluster.restart(id)));
  // A server that is no keeper has yet to fetch the log of epochs.
  await backUp(on(others[0]!));
  await runs(old, `unit keepers ${near} ${FAR} ${all}`);
  await until('one keeper', WAIT_MS, () =>
    client.setKeepers([FAR]).then(
      () => true,
      () => false,
    ),
  );
  await lacksUnits(near);

  // No server with all units is left, and the programs of 0.2.0 go on.
  cluster.kill(FAR, 'SIGKILL', { hold: true });
  await backUp(on(others[0]!));
  await runs(old, `audit export ${at('after')} ${since} ${on(near)}`);
  await runs(old, `audit verify ${at('after')} ${since} --policy ${at('cluster/policy.txt')}`);
  await cluster.restart(FAR);
  await until('the far server to be ready', WAIT_MS, async () =>
    connect(onTestFinished, [cluster.server(FAR).address])
      .topology()
      .then(({ promotion }) => promotion?.state === 'promotable'),
  );
  await cluster.seal(WAIT_MS);

  // The first city books on for a moment without the far server, and is then lost.
  cluster.kill(FAR, 'SIGKILL', { hold: true });
  await book();
  await cluster.stop();
  const config = configFileOf(cluster.server(FAR).folder);
  const promote = `promote --config ${config} --json`;
  const { confirmation } = JSON.parse(await runs(EVENKEEL, promote));
  const confirmed = await runs(EVENKEEL, `${promote} --confirm ${confirmation} --reason flood`);
  const server = new Command(onTestFinished, ['server', '--config', config]);
  await server.says('stdout', /"ready":true/, WAIT_MS);
  const disks = [1, 2, 3, 4].map((id) => cluster.server(id).folder).join(' ');
  const salvage = `salvage ${disks} --report ${JSON.parse(confirmed).files.report} ${on(FAR)}`;
  await runs(EVENKEEL, `${salvage} --book`);
  const successor = connect(onTestFinished, [cluster.server(FAR).address]);
  const debits = (await successor.lookupAccounts(accounts)).map((one) => one.debitsPosted);
  expect(debits).toEqual(accounts.map(() => 4n));
  await runs(EVENKEEL, `audit export ${at('promoted')} ${since} ${on(FAR)}`);
  await runs(EVENKEEL, `${salvage} --bundle ${at('lost')}`);
}, 400_000);
