import type { UnitCounts } from '../../server/core/topology.ts';
import { median } from '../../sim/report/quantile.ts';
import type { Latency } from '../runner/timings.ts';
import { type ThreadUsage, threadUsageBy } from '../threads.ts';
import type { CpuUsage } from './processes.ts';
import type { PeerSystem } from './systems/system.ts';
import type { Layout, Workload } from './workload.ts';

/**
 * The parameters of a `bench peers` run. Its own `Layout` fields define the load that the other
 * systems get.
 */
export interface PeersPlan extends Layout {
  /**
   * Further Evenkeel clusters with different numbers of units. Each is compared with the same runs
   * of the other systems.
   */
  readonly otherLayouts: readonly Layout[];
  readonly workloads: readonly Workload[];
  readonly replicas: readonly (1 | 3)[];
  readonly turns: number;
  readonly seconds: number;
  /** Transfers per batch. */
  readonly batch: number;
  /** Number of batches in flight. */
  readonly batches: number;
  readonly callers: number;
  readonly clients: number | undefined;
  /** Rates of the open-loop measurements, in single transfers per second. */
  readonly rates: readonly number[];
}

/** The full cost of the epoch seal (balance snapshot) that Evenkeel took after a run. */
export interface SealCost {
  readonly seconds: number;
  readonly serverCpuUs: number;
  /**
   * Fraction of the seal's cost that is charged to the run: the run's length divided by the default
   * seal interval.
   */
  readonly share: number;
}

/**
 * The measurement of one workload on one system in one round. CPU usage counts until the deferred
 * work was done. It and `settledSeconds` include a prorated share of Evenkeel's epoch seal.
 */
export interface PeerRun extends CpuUsage {
  readonly workload: Workload;
  readonly inFlight: number;
  readonly transfers: number;
  /** Time from the first request to the last response. */
  readonly seconds: number;
  /** Time from the first request until the system's deferred work was done too. */
  readonly settledSeconds: number;
  readonly latencyMs: Latency;
  /** Cost of the epoch seal after the run. Only for Evenkeel. */
  readonly seal?: SealCost;
  /** The servers' CPU time by kind of thread. Only for Evenkeel. */
  readonly threads?: ThreadUsage;
}

export interface OpenLoop {
  readonly perSecond: number;
  /** Number of rounds in which the system kept up with the rate. */
  readonly turns: number;
  readonly latencyMs: Latency | null;
  /**
   * CPU time of all servers per transfer during the open loops. Null if the system never kept up.
   */
  readonly serverCpuUs: number | null;
}

/**
 * All measurements of one system in `bench peers`. Disk and memory are summed over its replicas.
 */
export interface SystemResults
  extends Pick<PeerSystem, 'name' | 'version' | 'durable' | 'deferred'> {
  /** Number of transfers booked, including the warm-up, which `grownBytes` also covers. */
  readonly transfers: number;
  readonly grownBytes: number;
  /**
   * Highest memory use of the servers after a run. Null for an embedded library, which has no
   * processes.
   */
  readonly memoryMib: number | null;
  readonly runs: readonly PeerRun[];
  readonly openLoops: readonly OpenLoop[];
  /**
   * Median number of cores that all servers use without load. Null for an embedded library, or if
   * there were no open loops.
   */
  readonly idleCores: number | null;
}

export interface MedianRange {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export interface Speed {
  readonly perSecond: MedianRange;
  /** Evenkeel's rate divided by this system's, round by round. Null for Evenkeel itself. */
  readonly ratio: MedianRange | null;
}

/** Summary of one system's rounds at one workload. */
export interface PeerResult {
  readonly system: string;
  readonly workload: Workload;
  readonly inFlight: number;
  readonly answered: Speed;
  readonly settled: Speed;
  /** Latency percentiles, each the median over the rounds. */
  readonly latencyMs: Pick<Latency, 'p50' | 'p99'>;
  /** CPU time per transfer, of all replicas together and of the client. */
  readonly perTransfer: CpuUsage;
  readonly threadsPerTransfer?: ThreadUsage;
}

/** The comparison of one Evenkeel cluster with the other systems at the same number of replicas. */
export interface Contest {
  readonly replicas: number;
  readonly units: number;
  readonly spareUnits?: number;
  readonly results: readonly PeerResult[];
  readonly systems: readonly SystemResults[];
}

/** Result of `bench peers`, as `--json` prints it. */
export interface PeersReport {
  readonly machine: string;
  readonly plan: PeersPlan;
  readonly contests: readonly Contest[];
}

/** Builds the comparison of `systems`, the first of which must be Evenkeel. */
export function contestOf(
  replicas: number,
  { units, spareUnits }: UnitCounts,
  systems: readonly SystemResults[],
): Contest {
  const workloads = new Set(systems[0]!.runs.map(({ workload }) => workload));
  const results = [...workloads].flatMap((workload) => {
    const runs = systems.map((system) => system.runs.filter((run) => run.workload === workload));
    return systems.flatMap(({ name }, i) =>
      runs[i]!.length === 0 ? [] : [resultOf(name, runs[i]!, runs[0]!)],
    );
  });
  return { replicas, units, ...(spareUnits && { spareUnits }), results, systems };
}

function resultOf(
  system: string,
  runs: readonly PeerRun[],
  evenkeel: readonly PeerRun[],
): PeerResult {
  const speed = (rate: (run: PeerRun) => number): Speed => ({
    perSecond: spreadOf(runs.map(rate)),
    ratio:
      runs === evenkeel ? null : spreadOf(runs.map((run, i) => rate(evenkeel[i]!) / rate(run))),
  });
  const sum = (field: keyof CpuUsage | 'transfers') =>
    runs.reduce((all, run) => all + run[field], 0);
  const ofThreads = (field: keyof ThreadUsage) =>
    runs.reduce((all, run) => all + run.threads![field], 0) / sum('transfers');
  const middle = (key: keyof Latency) => median(runs.map(({ latencyMs }) => latencyMs[key]));
  return {
    system,
    workload: runs[0]!.workload,
    inFlight: runs[0]!.inFlight,
    answered: speed((run) => run.transfers / run.seconds),
    settled: speed((run) => run.transfers / run.settledSeconds),
    latencyMs: { p50: middle('p50'), p99: middle('p99') },
    perTransfer: {
      serverCpuUs: sum('serverCpuUs') / sum('transfers'),
      clientCpuUs: sum('clientCpuUs') / sum('transfers'),
    },
    ...(runs[0]!.threads && { threadsPerTransfer: threadUsageBy(ofThreads) }),
  };
}

export function spreadOf(values: readonly number[]): MedianRange {
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

export function replicasText(replicas: number): string {
  return replicas === 1 ? '1 replica' : `${replicas} replicas`;
}

export function unitsText({ units, spareUnits = 0 }: UnitCounts): string {
  if (spareUnits > 0) return `${unitsText({ units: units - spareUnits })} and ${spareUnits} spare`;
  return units === 1 ? '1 unit' : `${units} units`;
}
