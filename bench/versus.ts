import { mustBeOnDisk, type OnClusterOptions } from './on-cluster.ts';
import type { PeerRun, PeersPlan } from './peers/report.ts';
import { measureSystems } from './peers/run.ts';
import { layoutOf } from './peers/workload.ts';
import { IN_FLIGHT_BATCHES, IN_FLIGHT_SINGLE } from './runner/load.ts';
import { type Estimate, estimateOf, mean, round } from './runner/timings.ts';

export interface VersusOptions extends OnClusterOptions {
  /** Path of `cmd/main.ts` in the checkout to compare with. */
  readonly otherMain: string;
  readonly batch: number;
  /** Whether the client may coalesce concurrent single transfers into one message. */
  readonly bundles: boolean;
  readonly accounts: number;
  /** Fraction of transfers that cross units. Null picks both accounts at random. */
  readonly crossings: number | null;
  readonly rounds: number;
  readonly seconds: number;
}

/**
 * Result of `bench versus`, as `--json` prints it. The times per transfer are the CPU time of all
 * three servers.
 */
export interface VersusReport {
  readonly this_us_per_transfer: number;
  readonly other_us_per_transfer: number;
  /** This checkout's CPU time divided by the other checkout's, over all rounds. */
  readonly ratio: Estimate;
  /** This checkout's transfers per second, timed until the last response. */
  readonly this_per_second: number;
  readonly other_per_second: number;
  /** This checkout's rate divided by the other checkout's. */
  readonly rate_ratio: Estimate;
  /**
   * This checkout's transfers per second, timed until the books and the audit log are written, plus
   * a prorated share of one epoch seal.
   */
  readonly this_settled_per_second: number;
  readonly other_settled_per_second: number;
  readonly settled_ratio: Estimate;
}

/**
 * Compares this checkout's servers with another checkout's, by the method of `bench peers`. Both
 * are driven by this checkout's client.
 */
export async function benchVersus(options: VersusOptions): Promise<VersusReport> {
  mustBeOnDisk(options.dataDir);
  const { batch, bundles, seconds, command, otherMain } = options;
  const layout = layoutOf(options.units, options.accounts, options.crossings);
  const plan: PeersPlan = {
    ...layout,
    otherLayouts: [],
    workloads: [batch === 1 ? 'callers' : 'batches'],
    replicas: [3],
    turns: options.rounds,
    seconds,
    batch,
    batches: IN_FLIGHT_BATCHES,
    callers: IN_FLIGHT_SINGLE,
    clients: undefined,
    rates: [],
  };
  const clusters = [
    { ...layout, bundles, name: 'this checkout', command },
    { ...layout, bundles, name: 'the other', command: [process.execPath, otherMain, 'server'] },
  ];
  const [ours, other] = await measureSystems({ ...options, plan }, 3, clusters, []);
  const compare = (digits: number, of: (run: PeerRun) => number) =>
    compared(ours!.runs.map(of), other!.runs.map(of), digits);
  const cpu = compare(1, (run) => run.serverCpuUs / run.transfers);
  const answered = compare(0, (run) => run.transfers / run.seconds);
  const settled = compare(0, (run) => run.transfers / run.settledSeconds);
  return {
    this_us_per_transfer: cpu.ours,
    other_us_per_transfer: cpu.other,
    ratio: cpu.ratio,
    this_per_second: answered.ours,
    other_per_second: answered.other,
    rate_ratio: answered.ratio,
    this_settled_per_second: settled.ours,
    other_settled_per_second: settled.other,
    settled_ratio: settled.ratio,
  };
}

function compared(
  ours: readonly number[],
  other: readonly number[],
  digits: number,
): { readonly ours: number; readonly other: number; readonly ratio: Estimate } {
  const ratios = ours.map((value, i) => value / other[i]!);
  return {
    ours: round(mean(ours), digits),
    other: round(mean(other), digits),
    ratio: estimateOf(ratios, 3),
  };
}
