import { ServerViews } from '../live/checks/views.ts';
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
  /** Fraction of transfers that cross units. Null picks both accounts at random. */
  readonly crossings: number | null;
  readonly seconds: number;
  readonly audit: boolean;
  readonly bundles: boolean;
  readonly notes: boolean;
  /** Transfers per second at which latency is measured. Null means 70 % of the measured maximum. */
  readonly latencyPerSecond: number | null;
}

/** Result of `evenkeel bench`, as `--json` prints it. */
export interface BenchReport {
  readonly zones: number;
  readonly batch: number;
  readonly units: number;
  readonly accounts: number;
  readonly crossings: number;
  readonly audit: 'on' | 'off';
  /** Whether the client may coalesce concurrent single transfers into one message. */
  readonly bundles: boolean;
  readonly transfers_per_second: number;
  /**
   * Transfers per second at which latency was measured: by default 70 % of `transfers_per_second`.
   */
  readonly latency_at_per_second: number;
  /** Latency at `latency_at_per_second`, counted from each request's scheduled send time. */
  readonly latency_ms: Latency;
  /**
   * CPU seconds of all servers per million transfers. Excludes the client, and includes a prorated
   * share of one epoch seal.
   */
  readonly cpu_seconds_per_million: number;
  /** Growth of one server's data folder, mostly log and books, per transfer. */
  readonly bytes_on_disk_per_transfer: number;
  /**
   * After the maximum load, the time from when the books had caught up until the audit log was
   * sealed and signed. 0 without an audit log.
   */
  readonly audit_behind_ms: number;
  /**
   * A second measurement at maximum load, with a note (remittance data) on each transfer. Present
   * only with `--notes`.
   */
  readonly noted?: Metrics;
}

type Metrics = Pick<
  BenchReport,
  'transfers_per_second' | 'cpu_seconds_per_million' | 'bytes_on_disk_per_transfer'
>;

const WARM_UP_SECONDS = 3;
const LATENCY_LOAD = 0.7;

/** Starts a cluster, and measures the throughput and latency of durable transfers through gRPC. */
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
  const views = new ServerViews(cluster);
  const { perSecond, auditMs, metrics } = await measureMaximum(options, cluster, views, load);

  const latencyPerSecond = options.latencyPerSecond ?? Math.round(perSecond * LATENCY_LOAD);
  // Above the maximum rate, unanswered requests would pile up until memory runs out.
  if (latencyPerSecond > perSecond) {
    throw new RangeError(
      `the servers took ${Math.floor(perSecond)} transfers a second at most, so latency can't be measured at ${latencyPerSecond} a second; lower --rate`,
    );
  }
  progress(`latency at ${latencyPerSecond} a second, for ${seconds} s`);
  const { tookMs } = await loadAtRate(load, latencyPerSecond, seconds);
  await views.untilCaughtUp(SETTLE_MS_MAX);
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
    transfers_per_second: metrics.transfers_per_second,
    latency_at_per_second: latencyPerSecond,
    latency_ms: latencyOf(tookMs),
    cpu_seconds_per_million: metrics.cpu_seconds_per_million,
    bytes_on_disk_per_transfer: metrics.bytes_on_disk_per_transfer,
    audit_behind_ms: options.audit ? Math.round(auditMs) : 0,
    ...(noted && { noted: noted.metrics }),
  };
}

async function measureMaximum(
  { zones, seconds, progress }: BenchOptions,
  cluster: LocalCluster,
  views: ServerViews,
  load: Load,
): Promise<{ perSecond: number; auditMs: number; metrics: Metrics }> {
  progress(`warming up for ${WARM_UP_SECONDS} s`);
  await loadFully(load, WARM_UP_SECONDS);
  await views.untilCaughtUp(SETTLE_MS_MAX);
  await cluster.seal(SETTLE_MS_MAX);

  progress(`maximum load${load.notes === true ? ' with notes' : ''}, for ${seconds} s`);
  const before = usage(cluster);
  const { answered, perSecond } = await loadFully(load, seconds);
  const { cpuSeconds, auditMs } = await settleAndSeal(cluster, views, seconds);
  const metrics = {
    transfers_per_second: Math.round(perSecond),
    cpu_seconds_per_million: round(((cpuSeconds - before.cpu) / answered) * 1e6),
    bytes_on_disk_per_transfer: Math.round((usage(cluster).disk - before.disk) / zones / answered),
  };
  return { perSecond, auditMs, metrics };
}

function usage(cluster: LocalCluster): { cpu: number; disk: number } {
  const cpu = serversCpuSeconds(cluster);
  return { cpu, disk: cluster.servers.reduce((sum, { folder }) => sum + diskBytes(folder), 0) };
}
