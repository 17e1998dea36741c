import type { UnitCounts } from '../../server/core/topology.ts';
import { median } from '../../sim/report/quantile.ts';
import type { Latency } from '../runner/timings.ts';
import { type ThreadUsage, threadUsageBy } from '../threads.ts';
import type { Usage } from './processes.ts';
import type { System } from './systems/system.ts';
import type { Layout, Workload } from './workload.ts';

/** The peers get the load of the plan's own layout. */
export interface Plan extends Layout {
  /** Further clusters of Evenkeel, which are compared with the same runs of the peers. */
  readonly otherLayouts: readonly Layout[];
  readonly workloads: readonly Workload[];
  readonly replicas: readonly (1 | 3)[];
  readonly turns: number;
  readonly seconds: number;
  /** A batch has this many transfers. */
  readonly batch: number;
  /** This many batches are in flight. */
  readonly batches: number;
  readonly callers: number;
  readonly clients: number | undefined;
  /** Open loops offer these numbers of single transfers a second. */
  readonly rates: readonly number[];
}

/** The whole seal that was taken after a run. */
export interface Seal {
  readonly seconds: number;
  readonly serverCpuUs: number;
  /** The run's length over the time between two seals. So much of the seal counts in the run. */
  readonly share: number;
}

/**
 * Holds one workload in one turn of one system. Usage counts until the system has settled. Usage and
 * `settledSeconds` include the share of the seal.
 */
export interface Run extends Usage {
  readonly workload: Workload;
  readonly inFlight: number;
  readonly transfers: number;
  /** The time from the first request to the last answer. */
  readonly seconds: number;
  /** The time from the first request until the work that was put off was done too. */
  readonly settledSeconds: number;
  readonly latencyMs: Latency;
  /** Evenkeel alone has these two. */
  readonly seal?: Seal;
  readonly threads?: ThreadUsage;
}

export interface OpenLoop {
  readonly perSecond: number;
  /** The system was fast enough for the rate in this many turns. */
  readonly turns: number;
  readonly latencyMs: Latency | null;
  /** The CPU time of all servers while the loops ran, for each transfer. */
  readonly serverCpuUs: number | null;
}

/** Holds all that one system has done. Bytes and memory are those of all its replicas. */
export interface Measured extends Pick<System, 'name' | 'version' | 'durable' | 'deferred'> {
  /** Warming up counts here, as it does in `grownBytes`. */
  readonly transfers: number;
  readonly grownBytes: number;
  /** A library has no memory of its own. */
  readonly memoryMib: number | null;
  readonly runs: readonly Run[];
  readonly openLoops: readonly OpenLoop[];
  /** The cores that all servers use without load. It is measured after the open loops, if any. */
  readonly idleCores: number | null;
}

export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export interface Speed {
  readonly perSecond: Spread;
  /** Evenkeel's rate divided by this system's, turn by turn. Evenkeel itself has none. */
  readonly ratio: Spread | null;
}

/** Sums up the turns of one system at one workload. */
export interface Result {
  readonly system: string;
  readonly workload: Workload;
  readonly inFlight: number;
  readonly answered: Speed;
  readonly settled: Speed;
  /** Each quantile is the median of the turns. */
  readonly latencyMs: Pick<Latency, 'p50' | 'p99'>;
  /** CPU time is that of all replicas. */
  readonly perTransfer: Usage;
  readonly threadsPerTransfer?: ThreadUsage;
}

/** Compares one cluster of Evenkeel with the peers that have as many replicas. */
export interface Contest {
  readonly replicas: number;
  readonly units: number;
  readonly spareUnits?: number;
  readonly results: readonly Result[];
  readonly systems: readonly Measured[];
}

/** The `--json` line holds exactly this. */
export interface PeersReport {
  readonly machine: string;
  readonly plan: Plan;
  readonly contests: readonly Contest[];
}

/** Evenkeel must be the first of the systems. */
export function contestOf(
  replicas: number,
  { units, spareUnits }: UnitCounts,
  systems: readonly Measured[],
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

function resultOf(system: string, runs: readonly Run[], evenkeel: readonly Run[]): Result {
  const speed = (rate: (run: Run) => number): Speed => ({
    perSecond: spreadOf(runs.map(rate)),
    ratio:
      runs === evenkeel ? null : spreadOf(runs.map((run, i) => rate(evenkeel[i]!) / rate(run))),
  });
  const sum = (field: keyof Usage | 'transfers') => runs.reduce((all, run) => all + run[field], 0);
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

export function spreadOf(values: readonly number[]): Spread {
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

export function replicasText(replicas: number): string {
  return replicas === 1 ? '1 replica' : `${replicas} replicas`;
}

export function unitsText({ units, spareUnits = 0 }: UnitCounts): string {
  if (spareUnits > 0) return `${unitsText({ units: units - spareUnits })} and ${spareUnits} spare`;
  return units === 1 ? '1 unit' : `${units} units`;
}
