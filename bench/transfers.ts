import { Views } from '../live/checks/views.ts';
import { clientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { layoutOf } from './peers/workload.ts';
import { type Load, loadAtRate, loadFully, openLoad } from './runner/load.ts';
import { type Latency, latencyOf, round } from './runner/timings.ts';
import { NO_TIMED_SEALS, settleAndSeal } from './settle.ts';
import { diskBytes, serversCpuSeconds } from './usage.ts';

export interface BenchOptions extends OnClusterOptions {
  readonly zones: 1 | 3;
  readonly batch: number;
  readonly accounts: number;
  /** Null stands for random pairs. */
  readonly crossings: number | null;
  readonly seconds: number;
  readonly audit: boolean;
  readonly bundles: boolean;
  readonly notes: boolean;
  /** The latency is measured at this rate, or else at 70 % of the highest. */
  readonly latencyPerSecond: number | null;
}

/** The `--json` line holds exactly this. */
export interface BenchReport {
  readonly zones: number;
  readonly batch: number;
  readonly units: number;
  readonly accounts: number;
  readonly crossings: number;
  readonly audit: 'on' | 'off';
  /** Single transfers may share a message. */
  readonly bundles: boolean;
  readonly transfers_per_second: number;
  /** This is 70 % of that rate, unless another was asked for. */
  readonly latency_at_per_second: number;
  /** The latency at that rate, from the time each request was due. */
  readonly latency_ms: Latency;
  /** The CPU time of all servers, without the client, and with the run's share of a seal. */
  readonly cpu_seconds_per_million: number;
  /** The bytes that one replica takes for its log and books. */
  readonly bytes_on_disk_per_transfer: number;
  /**
   * The time from when the books held all of the first measurement until the audit log did, sealed
   * and signed; 0 without an audit log.
   */
  readonly audit_behind_ms: number;
  /** With `--notes` the highest rate is measured once more, with a note on each transfer. */
  readonly noted?: Figures;
}

type Figures = Pick<
  BenchReport,
  'transfers_per_second' | 'cpu_seconds_per_million' | 'bytes_on_disk_per_transfer'
>;

const WARM_UP_SECONDS = 3;
const LATENCY_LOAD = 0.7;

/** Measures durable transfers through gRPC on servers that it starts. */
export function benchTransfers(options: BenchOptions): Promise<BenchReport> {
  const overrides = { audit: { ...NO_TIMED_SEALS, enabled: options.audit } };
  return onCluster(options, { zones: options.zones, overrides, metrics: true }, (cluster) =>
    measure(options, cluster),
  );
}

async function measure(options: BenchOptions, cluster: LocalCluster): Promise<BenchReport> {
  const { zones, batch, units, accounts, bundles, seconds, progress } = options;
  progress(`opening ${accounts} accounts`);
  const { crossings } = layoutOf(units, accounts, options.crossings);
  const load = await openLoad(clientsOf(cluster, { bundles }), { accounts, batch, crossings });
  const views = new Views(cluster);
  const { perSecond, auditMs, figures } = await measureMaximum(options, cluster, views, load);

  const latencyPerSecond = options.latencyPerSecond ?? Math.round(perSecond * LATENCY_LOAD);
  // Requests that are not answered as fast as they fall due would fill the memory.
  if (latencyPerSecond > perSecond) {
    throw new RangeError(
      `the servers took ${Math.floor(perSecond)} transfers a second at most, so ${latencyPerSecond} have no latency; ask for a lower rate`,
    );
  }
  progress(`latency at ${latencyPerSecond} a second, for ${seconds} s`);
  const { tookMs } = await loadAtRate(load, latencyPerSecond, seconds);
  await views.untilLevel(SETTLE_MS_MAX);
  const noted = options.notes
    ? await measureMaximum(options, cluster, views, { ...load, notes: true })
    : null;
  return {
    zones,
    batch,
    units,
    accounts,
    crossings,
    audit: options.audit ? 'on' : 'off',
    bundles,
    transfers_per_second: figures.transfers_per_second,
    latency_at_per_second: latencyPerSecond,
    latency_ms: latencyOf(tookMs),
    cpu_seconds_per_million: figures.cpu_seconds_per_million,
    bytes_on_disk_per_transfer: figures.bytes_on_disk_per_transfer,
    audit_behind_ms: options.audit ? Math.round(auditMs) : 0,
    ...(noted && { noted: noted.figures }),
  };
}

async function measureMaximum(
  { zones, seconds, progress }: BenchOptions,
  cluster: LocalCluster,
  views: Views,
  load: Load,
): Promise<{ perSecond: number; auditMs: number; figures: Figures }> {
  progress(`warming up for ${WARM_UP_SECONDS} s`);
  await loadFully(load, WARM_UP_SECONDS);
  await views.untilLevel(SETTLE_MS_MAX);
  await cluster.seal(SETTLE_MS_MAX);

  progress(`maximum load${load.notes === true ? ' with notes' : ''}, for ${seconds} s`);
  const before = usage(cluster);
  const { answered, perSecond } = await loadFully(load, seconds);
  const { cpuSeconds, auditMs } = await settleAndSeal(cluster, views, seconds);
  const figures = {
    transfers_per_second: Math.round(perSecond),
    cpu_seconds_per_million: round(((cpuSeconds - before.cpu) / answered) * 1e6),
    bytes_on_disk_per_transfer: Math.round((usage(cluster).disk - before.disk) / zones / answered),
  };
  return { perSecond, auditMs, figures };
}

function usage(cluster: LocalCluster): { cpu: number; disk: number } {
  const cpu = serversCpuSeconds(cluster);
  return { cpu, disk: cluster.servers.reduce((sum, { folder }) => sum + diskBytes(folder), 0) };
}
