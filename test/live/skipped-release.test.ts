import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { verifyFiles } from '../../live/checks/books-files.ts';
import { ServerViews } from '../../live/checks/views.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { RELEASE } from '../../server/core/release.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { Customers, SLOW_LINKS } from './support/customers.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import {
  Installation,
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  SETTINGS_0_2,
  whyNoRelease,
} from './support/releases.ts';

const WAIT_MS = 60_000;

async function oldCluster(commit: string) {
  const root = tempFolder(onTestFinished);
  const installation = new Installation(root, commit);
  const { command } = installation;
  const isUpTo02 = commit === RELEASE_0_1 || commit === RELEASE_0_2;
  const settings = { ...(isUpTo02 && SETTINGS_0_2), links: SLOW_LINKS };
  // The first release knows no TLS.
  const more = { command, ...(commit === RELEASE_0_1 && { tls: false as const }) };
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), settings, more);
  const client = connect(onTestFinished, cluster.addresses);
  return { root, installation, cluster, client, customers: await Customers.open(client) };
}

async function kill(cluster: LocalCluster, ...servers: number[]): Promise<void> {
  for (const server of servers) cluster.kill(server, 'SIGKILL', { hold: true });
  await until('servers to end', WAIT_MS, () => servers.every((id) => !cluster.server(id).pid));
}

async function versionsAt(cluster: LocalCluster, server: number): Promise<number[]> {
  const { units } = await connect(onTestFinished, [cluster.server(server).address]).topology();
  return [...new Set(units.map(({ ruleVersion }) => ruleVersion))];
}

async function expectUpgraded(cluster: LocalCluster): Promise<void> {
  await expect
    .poll(() => versionsAt(cluster, 3), { timeout: WAIT_MS })
    .toEqual([RELEASE.ruleVersion]);
  await new ServerViews(cluster).untilCaughtUp();
  await cluster.stop();
  expect(verifyFiles(cluster)).toEqual([]);
}

test.for([
  ['0.1.0', RELEASE_0_1, 15, 'other protocol version'],
  ['0.2.0', RELEASE_0_2, 18, 'release too old: server 3 does not support'],
  ['0.3.0', RELEASE_0_3, 24, 'release too old: server 3 does not support'],
  ['0.4.0', RELEASE_0_4, 25, 'release too old: server 3 does not support'],
] as const)(
  'a cluster of %s refuses this release while it runs, and takes it once it is stopped',
  { timeout: 400_000 },
  async ([, commit, version, refusal], { skip }) => {
    const lack = whyNoRelease(commit);
    skip(lack !== null, lack ?? '');
    const { root, installation, cluster, client, customers } = await oldCluster(commit);
    const { folder } = cluster.server(3);
    const third = ['server', '--config', configFileOf(folder)];
    await customers.bookDuring([client], async () => {
      await customers.untilBusy(client);
      await kill(cluster, 3);
      const before = folderDigest(folder);
      const empty = join(root, 'empty');
      for (const env of [{}, { EVENKEEL_DATA_DIR: empty }]) {
        const { code, stderr } = await run(onTestFinished, third, env);
        expect(stderr).toMatch(
          RegExp(`release_skipped: .* server 1 supports ${version} and server 2`),
        );
        expect(code).toBe(1);
      }
      expect([folderDigest(folder), existsSync(empty)]).toEqual([before, false]);
      await cluster.restart(3);

      await customers.untilBusy(client);
      await kill(cluster, 1, 2, 3);
      installation.install();
      await Promise.all([cluster.restart(2), cluster.restart(1)]);
      await customers.untilBusy(client);

      // A forgotten server comes up with the old release. It keeps no other from starting.
      const late = new Command(
        onTestFinished,
        third,
        {},
        undefined,
        installation.programOf(commit),
      );
      await late.says('stderr', RegExp(refusal), WAIT_MS);
      await cluster.restart(1);
      const first = connect(onTestFinished, [cluster.server(1).address]);
      await expect
        .poll(async () => (await first.topology()).refusedPeers, { timeout: WAIT_MS })
        .toEqual([{ serverId: 3, reason: expect.stringContaining(refusal) }]);
      await customers.untilBusy(first);
      late.signal('SIGKILL');
      await late.ended;
      await cluster.restart(3);
      await customers.untilBusy(client);
    });
    await customers.check(client);
    await expectUpgraded(cluster);
  },
);

test('servers of 0.5.0 are upgraded while a dead one of 0.4.0 holds their version back', async ({
  skip,
}) => {
  const lack = whyNoRelease(RELEASE_0_4) ?? whyNoRelease(RELEASE_0_5);
  skip(lack !== null, lack ?? '');
  const { installation, cluster, client, customers } = await oldCluster(RELEASE_0_4);
  await customers.bookDuring([client], async () => {
    await kill(cluster, 3);
    installation.install(RELEASE_0_5);
    for (const server of [1, 2]) await cluster.restart(server);
    await customers.untilBusy(client);
    expect(await versionsAt(cluster, 1)).toEqual([25]);
    installation.install();
    for (const server of [1, 3, 2]) {
      await cluster.restart(server);
      await customers.untilBusy(client);
    }
  });
  await customers.check(client);
  await expectUpgraded(cluster);
}, 400_000);
