import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Topology } from '../../client/index.ts';
import { areLevel, Views } from '../../live/checks/views.ts';
import { loneClientsOf } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { MAIN } from '../../package/files.ts';
import { copiesOf, isSettled, unitPlaces } from '../../tools/cluster/unit-places.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX, whenAllowed } from '../on-cluster.ts';
import { BATCH_MAX, knownLoad, loadCount, openLoad } from '../runner/load.ts';
import { NO_TIMED_SEALS, settle } from '../settle.ts';
import { type ThreadUsage, threadUsageOf } from '../threads.ts';
import { CLOCK_FILE, slowClocks } from './slow-clock.ts';

export interface ClusterShape {
  readonly units: number;
  /** They are divided among three zones. */
  readonly servers: number;
  /** One server holds every unit. With three servers all do. */
  readonly hasFullReplica: boolean;
}

/** The most CPU time that any server's thread of each kind takes for a transfer of the cluster. */
export type Busiest = Pick<ThreadUsage, 'logicUs' | 'booksUs' | 'auditUs'>;

const ACCOUNTS = 100_000;
/** These three are for each server, so that all are equally warm and equally busy. */
const WARM_UP_TRANSFERS = 20 * BATCH_MAX;
const TRANSFERS = 10 * BATCH_MAX;
const IN_FLIGHT = 2;
/** A saturated server and its clients would keep about so many cores busy. */
const CORES_PER_SERVER = 4;
/** Asking costs the servers CPU time. */
const LOOK_MS = 500;
/** Many servers on one machine wait for its cores, which must move no leader and no client. */
const CONSENSUS = {
  stallMs: 600_000,
  voteRefusalMs: 3_000,
  candidacyCityMs: { min: 3_200, max: 4_000 },
  candidacyRemoteMs: { min: 6_000, max: 7_000 },
};
const PATIENT = { silenceTimeoutMs: 120_000, stallTimeoutMs: 120_000, retryWindowMs: 300_000 };

/** Starts a cluster, and measures batches with each share of crossings. Null stands for random pairs. */
export function measureBusiest(
  options: Omit<OnClusterOptions, 'units' | 'command'>,
  { units, servers, hasFullReplica }: ClusterShape,
  shares: readonly (number | null)[],
): Promise<Busiest[]> {
  process.env[CLOCK_FILE] = join(options.dataDir, 'clock');
  const clock = import.meta.resolve('./slow-clock.ts');
  const command = [process.execPath, '--import', clock, fileURLToPath(MAIN), 'server'];
  const overrides = { consensus: CONSENSUS, links: [], audit: NO_TIMED_SEALS };
  const serversPerZone = Array<number>(3).fill(servers / 3);
  const more = { zones: 3, serversPerZone, overrides, metrics: true } as const;
  return onCluster({ ...options, units, command }, more, async (cluster) => {
    // Each client listens for the end of the cluster.
    cluster.setMaxListeners(0);
    const clients = loneClientsOf(cluster, PATIENT);
    const views = new Views(cluster, PATIENT);
    const waitFor = (what: string, isSo: (all: Topology[]) => boolean): Promise<number> =>
      until(what, 5 * SETTLE_MS_MAX, async () => {
        await sleep(LOOK_MS);
        return isSo(await views.look());
      });
    await whenAllowed(() => clients[0]!.balanceUnits({ apply: true }));
    if (!hasFullReplica) {
      await whenAllowed(() => clients[0]!.setKeepers([]));
      await whenAllowed(() => clients[0]!.balanceUnits({ apply: true }));
    }
    await waitFor('the units to reach their servers', areHome);
    await openLoad(clients, { accounts: ACCOUNTS });

    const pids = cluster.servers.map(({ pid }) => pid!);
    const usage = (): ThreadUsage[] => pids.map((pid) => threadUsageOf([pid]));
    const run = async (crossings: number | null, transfers: number): Promise<Busiest> => {
      options.progress(`booking ${transfers} transfers`);
      const load = await knownLoad(clients, { accounts: ACCOUNTS, crossings });
      await slowClocks(pids, Math.ceil((servers * CORES_PER_SERVER) / availableParallelism()));
      const before = usage();
      await loadCount(load, transfers, IN_FLIGHT * servers);
      // From here on the logic threads only keep time, while books and audit logs still catch up.
      const loaded = usage();
      await slowClocks(pids, 1);
      await waitFor('the books', areLevel);
      await settle(cluster, views);
      const settled = usage();
      const most = (after: ThreadUsage[], thread: keyof Busiest): number =>
        Math.max(...after.map((one, i) => one[thread] - before[i]![thread])) / transfers;
      return {
        logicUs: most(loaded, 'logicUs'),
        booksUs: most(settled, 'booksUs'),
        auditUs: most(settled, 'auditUs'),
      };
    };
    await run(null, WARM_UP_TRANSFERS * servers);
    const all: Busiest[] = [];
    for (const share of shares) all.push(await run(share, TRANSFERS * servers));
    return all;
  });
}

function areHome(views: Topology[]): boolean {
  const ids = views.map(({ serverId }) => serverId);
  return unitPlaces(views).every(
    (unit) =>
      isSettled(unit, ids) &&
      unit.latest?.leaderServerId === unit.servers[0] &&
      copiesOf(views, unit.id).length === unit.holders.length,
  );
}
