import {
  AccountFlag,
  EvenkeelClient,
  type NewTransfer,
  type Topology,
} from '../../../client/index.ts';
import { ServerViews } from '../../../live/checks/views.ts';
import { addressesFrom } from '../../../live/cluster/clients.ts';
import { LocalCluster, type LocalClusterOptions } from '../../../live/cluster/local-cluster.ts';
import { until } from '../../../live/until.ts';
import { assertOk, LEDGER } from '../../accounts.ts';
import { watchExits } from '../../server-exit.ts';
import { awaitIdle, NO_TIMED_SEALS } from '../../settle.ts';
import { threadUsageOf } from '../../threads.ts';
import { diskBytes } from '../../usage.ts';
import { drawMany, type TransferShape } from '../workload.ts';
import { type PeerSession, type PeerSystem, type Site, WAIT_MS_MAX } from './system.ts';

export const transferOf: TransferShape<NewTransfer> = (
  id,
  debitAccountId,
  creditAccountId,
  amount,
  userData64,
) => ({
  id,
  debitAccountId,
  creditAccountId,
  amount,
  userData64,
  ledger: LEDGER,
  code: 1,
});

export interface EvenkeelOptions
  extends Pick<LocalClusterOptions, 'units' | 'spareUnits' | 'command'> {
  readonly name: string;
  /** Whether the client may coalesce concurrent single transfers into one message. */
  readonly bundles: boolean;
}

/** Starts an Evenkeel cluster as `evenkeel up` does, but without emulated latency between zones. */
export async function startEvenkeel(
  site: Site,
  { name, units, spareUnits = 0, command, bundles }: EvenkeelOptions,
): Promise<PeerSystem & { readonly topology: Topology }> {
  const { folder: dataDir, replicas: zones } = site;
  const overrides = { links: [], audit: NO_TIMED_SEALS };
  const cluster = await LocalCluster.create({
    dataDir,
    zones,
    units,
    spareUnits,
    command,
    overrides,
    metrics: true,
  });
  site.defer(() => cluster.stop());
  watchExits(cluster, site.signal, site.fail);
  site.signal.throwIfAborted();
  await cluster.start();
  const views = new ServerViews(cluster);
  const topology = (await views.refresh())[0]!;
  const leaderIds = cluster.servers
    .filter(({ zone }) => topology.zones.some((of) => of.name === zone && of.leaderWeight > 0))
    .map(({ id }) => id);
  const links = cluster.servers[0]!.plan.config.tls === undefined ? 'plaintext' : 'TLS';
  // The client passes this field through untyped. Release 0.1.0 does not send it.
  const { program } = topology as { readonly program?: { readonly version: string } };
  const pids = cluster.servers.map(({ pid }) => pid!);
  return {
    name,
    version: program?.version ?? '0.1.0',
    durable: `The log is synced${zones === 1 ? '' : ` in two of three zones, which speak ${links}`}.`,
    deferred:
      'Settled when every server has written its books, and has a signed checkpoint of them. The time of a seal is counted pro rata.',
    topology,
    pids,
    seal: () => cluster.seal(WAIT_MS_MAX),
    threadUsage: () => threadUsageOf(pids),
    diskBytes: () => diskBytes(dataDir),
    async connect() {
      await until("Evenkeel's leaders", WAIT_MS_MAX, () =>
        areLeadersSpread(views, leaderIds, units),
      );
      const clients = Array.from({ length: site.clients ?? leaderIds.length }, (_, i) => {
        const addresses = addressesFrom(cluster, leaderIds[i % leaderIds.length]!);
        return new EvenkeelClient({ addresses, bundles });
      });
      return { ...sessionOf(clients), settle: () => awaitIdle(cluster, views) };
    },
  };
}

/**
 * Whether all servers are healthy, and the units' leaders are evenly spread over `leaderIds`.
 * Servers that were paused may hold elections, which must be over before measuring.
 */
async function areLeadersSpread(
  views: ServerViews,
  leaderIds: readonly number[],
  units: number,
): Promise<boolean> {
  const areHealthy = (await views.refresh()).every(({ ailment }) => ailment === '');
  const led = views.leading
    .filter(({ id }) => leaderIds.includes(id))
    .map(({ leads }) => leads.length);
  const areLed = led.reduce((sum, count) => sum + count) === units;
  return areHealthy && areLed && Math.max(...led) - Math.min(...led) <= 1;
}

export function sessionOf(clients: readonly EvenkeelClient[]): Omit<PeerSession, 'settle'> {
  const first = clients[0]!;
  return {
    async createAccounts(ids, hasLimit) {
      const flags = hasLimit ? AccountFlag.debitsMustNotExceedCredits : 0;
      assertOk(
        await first.createAccounts(ids.map((id) => ({ id, ledger: LEDGER, code: 1, flags }))),
      );
    },
    async bookBatch(draw, count, caller) {
      const client = clients[caller % clients.length]!;
      const results = await client.createTransfers(drawMany(draw, transferOf, count));
      return results.reduce((sum, { ok }) => sum + Number(ok), 0);
    },
    async bookOne(draw, caller) {
      return Number((await clients[caller % clients.length]!.transfer(draw(transferOf))).ok);
    },
    async sums(ids) {
      const accounts = await first.lookupAccounts(ids);
      return accounts.map((of) => ({
        id: of.id,
        debits: of.debitsPosted,
        credits: of.creditsPosted,
      }));
    },
    async statementLength(id) {
      return (await Array.fromAsync(first.statement(id))).length;
    },
    close() {
      for (const client of clients) client.close();
    },
  };
}
