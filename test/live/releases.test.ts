import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { EvenkeelClient, id } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { RELEASE, type Release } from '../../server/core/release.ts';
import { ServerProcess } from '../../server/node/process/server-process.ts';
import { checkConfig, type ServerConfig } from '../../server/system/config/config.ts';
import { OLDER_RELEASE } from '../../sim/world/releases.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';

const defer = forFile();
const folder = tempFolder(defer);
const running = new Map<number, ServerProcess>();
defer(async () => {
  for (const server of running.values()) await server.stop();
});

async function start(config: ServerConfig, release: Release): Promise<void> {
  const onFatal = (error: Error) => {
    throw error;
  };
  running.set(config.server, await ServerProcess.start(config, () => {}, onFatal, release));
}

async function stop(server: number): Promise<void> {
  await running.get(server)!.stop();
  running.delete(server);
}

test('servers of two releases agree, go over together, and refuse the older one afterwards', {
  timeout: 60_000,
}, async () => {
  const ports = await freePorts(6);
  const servers = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
    id: i + 1,
    zone,
    address: `127.0.0.1:${ports[2 * i]}`,
    peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const configOf = (server: number): ServerConfig => {
    const dataDir = join(folder, `${server}`);
    const clusterId = '0123456789abcdef0123456789abcdef';
    return checkConfig({ clusterId, server, dataDir, servers, units: 2 }, 'test');
  };
  const [one, two, three] = [configOf(1), configOf(2), configOf(3)];
  await Promise.all([start(one, RELEASE), start(two, OLDER_RELEASE), start(three, OLDER_RELEASE)]);
  await Promise.all([...running.values()].map((server) => server.ready()));

  const client = new EvenkeelClient({ addresses: servers.map(({ address }) => address) });
  defer(() => client.close());
  const accounts = [id(), id()];
  await client.createAccounts(accounts.map((account) => ({ id: account, ledger: 978, code: 1 })));
  const book = async () => {
    const [debitAccountId, creditAccountId] = accounts as [bigint, bigint];
    const transfer = { debitAccountId, creditAccountId, amount: 1n, ledger: 978, code: 1 };
    expect(await client.transfer({ id: id(), ...transfer })).toMatchObject({ ok: true });
  };
  const rules = async () => (await client.topology()).units.map(({ ruleVersion }) => ruleVersion);

  await book();
  await stop(2);
  await start(two, RELEASE);
  await running.get(2)!.ready();
  await book();
  await sleep(500);
  const [older, newer] = [OLDER_RELEASE.ruleVersion, RELEASE.ruleVersion];
  expect(await rules()).toEqual([older, older]);
  await stop(3);
  await start(three, RELEASE);
  while ((await rules()).some((version) => version !== newer)) await sleep(20);
  await book();

  await stop(3);
  const before = folderDigest(three.dataDir);
  await expect(start(three, OLDER_RELEASE)).rejects.toMatchObject({ code: 'release_too_old' });
  // The books are closed by a thread, a little later. Only a hang reaches the timeout.
  await expect.poll(() => folderDigest(three.dataDir), { timeout: 30_000 }).toEqual(before);
  await start(three, RELEASE);
  await running.get(3)!.ready();
  await book();
});
