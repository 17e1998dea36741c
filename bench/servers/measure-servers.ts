import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { EvenkeelClient } from '../../client/index.ts';
import { Views } from '../../live/checks/views.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { MAIN } from '../../package/files.ts';
import { isSettled, unitPlaces } from '../../tools/cluster/unit-places.ts';
import { onCluster, SETTLE_MS_MAX, whenAllowed } from '../on-cluster.ts';
import { knownLoad, loadCount, openLoad } from '../runner/load.ts';
import { NO_TIMED_SEALS } from '../settle.ts';
import { type ThreadUsage, threadUsageBy, threadUsageOf } from '../threads.ts';

// CPU time of the cluster's busiest thread for each transfer, with three servers and after the same
// cluster has grown to nine. That thread limits the rate where each server has a machine of its own:
//   node bench/servers/measure-servers.ts

const UNITS = 18;
const ACCOUNTS = 100_000;
const [WARM_UP_TRANSFERS, TRANSFERS] = [500_000, 1_000_000];
const THREADS = ['logicUs', 'booksUs', 'auditUs', 'flushUs'] as const;
/** Nine servers on one machine wait for its cores, which must move no leader. */
const PATIENT = {
  stallMs: 60_000,
  voteRefusalMs: 3_000,
  candidacyCityMs: { min: 3_200, max: 4_000 },
  candidacyRemoteMs: { min: 6_000, max: 7_000 },
};

const options = {
  dataDir: mkdtempSync(join(tmpdir(), 'evenkeel-measure-')),
  units: UNITS,
  command: [process.execPath, fileURLToPath(MAIN), 'server'],
  signal: new AbortController().signal,
  progress: (text: string) => console.error(text),
};
const overrides = { consensus: PATIENT, audit: NO_TIMED_SEALS };
await onCluster(options, { zones: 3, grows: true, overrides }, async (cluster, clients) => {
  // Each client listens for the end of the cluster.
  cluster.setMaxListeners(0);
  await openLoad(clients, { accounts: ACCOUNTS });
  await balance(cluster, clients[0]!);
  const three = await measure(cluster);
  await grow(cluster, clients[0]!);
  const nine = await measure(cluster);
  console.log(`nine servers carry ${(three / nine).toFixed(2)} times as much as three`);
}).finally(() => rmSync(options.dataDir, { recursive: true }));

/** Gives each zone two more servers. A full replica would apply every transfer, so there is none. */
async function grow(cluster: LocalCluster, operator: EvenkeelClient): Promise<void> {
  options.progress('adding six servers');
  const { zones } = await operator.topology();
  for (const joiner of await cluster.startJoiners([...zones, ...zones])) {
    await whenAllowed(() => operator.addServer(joiner.member));
    await joiner.ready();
  }
  await whenAllowed(() => operator.setKeepers([]));
  await balance(cluster, operator);
}

async function balance(cluster: LocalCluster, operator: EvenkeelClient): Promise<void> {
  await whenAllowed(() => operator.balanceUnits({ apply: true }));
  const views = new Views(cluster);
  const ids = cluster.servers.map(({ id }) => id);
  await until('the units to reach their servers', 5 * SETTLE_MS_MAX, async () => {
    const places = unitPlaces(await views.look());
    return places.every(
      (unit) => isSettled(unit, ids) && unit.latest?.leaderServerId === unit.servers[0],
    );
  });
}

/** Prints the most that any server's thread of each kind takes, and gives the highest of these. */
async function measure(cluster: LocalCluster): Promise<number> {
  const { servers } = cluster;
  const views = new Views(cluster);
  const load = await knownLoad(clientsOf(cluster), { accounts: ACCOUNTS });
  const usageAfter = async (transfers: number): Promise<ThreadUsage[]> => {
    options.progress(`${servers.length} servers: booking ${transfers} transfers`);
    await loadCount(load, transfers);
    await views.untilLevel(SETTLE_MS_MAX);
    await cluster.seal(SETTLE_MS_MAX);
    return servers.map(({ pid }) => threadUsageOf([pid!]));
  };
  const before = await usageAfter(WARM_UP_TRANSFERS);
  const used = (await usageAfter(TRANSFERS)).map((after, i) =>
    threadUsageBy((field) => (after[field] - before[i]![field]) / TRANSFERS),
  );
  const most = THREADS.map((thread) => Math.max(...used.map((usage) => usage[thread])));
  const texts = THREADS.map((thread, i) => `${thread.replace(/Us$/, '')} ${most[i]!.toFixed(2)}`);
  console.log(
    `${servers.length} servers, us a transfer in the busiest thread: ${texts.join(', ')}`,
  );
  return Math.max(...most);
}
