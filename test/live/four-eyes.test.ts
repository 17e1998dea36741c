import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const WAIT_MS = 60_000;

test('an approved move and an approved removal wait for their new replicas', async () => {
  const dataDir = join(tempFolder(onTestFinished), 'cluster');
  const cluster = await LocalCluster.create({
    dataDir,
    units: 1,
    zones: 3,
    serversPerZone: [2, 2, 1],
    administrators: ['ann', 'bob'],
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const certs = certsFolderOf(dataDir);
  const ann = new EvenkeelClient({
    addresses: [cluster.addresses[4]!],
    tls: tlsFilesIn(certs, 'ann'),
  });
  onTestFinished(() => ann.close());
  const approve = (number: number) => {
    const { caFile, certFile, keyFile } = tlsFilesIn(certs, 'bob');
    const tls = ['--tls-ca', caFile, '--tls-cert', certFile, '--tls-key', keyFile];
    const servers = ['--servers', cluster.addresses.slice(2).join()];
    // On a busy machine a server may count as silent for a while. The request then waits on.
    let stdout = '';
    return until(`request ${number} to be carried out`, WAIT_MS, async () => {
      const end = await run(onTestFinished, ['access', 'approve', `${number}`, ...tls, ...servers]);
      if (/server_silent|change_in_flight|move_under_way/.test(end.stderr)) return false;
      stdout = end.stdout + (end.code === 0 ? '' : end.stderr);
      return true;
    }).then(() => stdout);
  };
  const placement = async () => (await ann.topology()).units[0]!.placement;
  await until(
    'the unit to be placed',
    WAIT_MS,
    async () => (await placement())?.before.length === 0,
  );
  const from = (await placement())!.servers.includes(1) ? 1 : 2;
  const to = 3 - from;
  /** Lists the voters in the first zone. Server 5 votes throughout, so it knows them. */
  const voters = async () => (await ann.topology()).units[0]!.voters.filter((id) => id <= 2);
  await ann.grant({ name: 'cert:ann', role: 'operator' });
  await ann.enableRights({ fourEyes: true });

  await expect(ann.moveUnit(1, { from, to })).rejects.toThrow('request 1 waits');
  expect(await approve(1)).toContain('the replicas are in place');
  expect(await voters()).toEqual([to]);

  await expect(ann.removeServers([to])).rejects.toThrow('request 2 waits');
  expect(await approve(2)).toContain(`server ${to} has been removed: stop it, and keep`);
  expect(await voters()).toEqual([from]);
  expect((await ann.grants()).waiting).toEqual([]);
});
