import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { EvenkeelClient } from '../client/index.ts';
import { Views } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { loadFully, openLoad } from './runner/load.ts';
import { mean, round, standardError } from './runner/timings.ts';
import { inTurns } from './runner/turns.ts';
import { serversCpuSeconds } from './usage.ts';

export interface VersusOptions extends OnClusterOptions {
  /** The `cmd/main.ts` of the other checkout. */
  readonly otherMain: string;
  readonly batch: number;
  readonly accounts: number;
  readonly crossings: number;
  readonly rounds: number;
  readonly seconds: number;
}

/** The `--json` line holds exactly this. Times are the CPU time of all three servers. */
export interface VersusReport {
  readonly this_us_per_transfer: number;
  readonly other_us_per_transfer: number;
  /** This checkout's time by the other's, over the rounds. */
  readonly ratio: { readonly mean: number; readonly standard_error: number };
}

const WARM_UP_ROUNDS = 2;

/** Measures the CPU time of a transfer on servers of this checkout and of another one, in turns. */
export function benchVersus(options: VersusOptions): Promise<VersusReport> {
  const side = <T>(command: readonly string[], work: (turn: Turn) => Promise<T>): Promise<T> => {
    const dataDir = mkdtempSync(join(options.dataDir, 'side'));
    return onCluster({ ...options, dataDir, command }, { zones: 3 }, async (cluster, clients) =>
      work(await turnOn(options, cluster, clients)),
    );
  };
  return side(options.command, (ours) =>
    side([process.execPath, options.otherMain, 'server'], (other) => measure(options, ours, other)),
  );
}

/** Loads a cluster once, and gives its CPU time a transfer in microseconds. */
type Turn = () => Promise<number>;

async function turnOn(
  options: VersusOptions,
  cluster: LocalCluster,
  clients: readonly EvenkeelClient[],
): Promise<Turn> {
  options.progress(`opening ${options.accounts} accounts`);
  const load = await openLoad(clients, options);
  const views = new Views(cluster);
  return async () => {
    const before = serversCpuSeconds(cluster);
    const { answered } = await loadFully(load, options.seconds);
    // What the books and the audit log do later counts too.
    await views.untilLevel(SETTLE_MS_MAX);
    await cluster.seal(SETTLE_MS_MAX);
    return ((serversCpuSeconds(cluster) - before) / answered) * 1e6;
  };
}

async function measure(options: VersusOptions, ours: Turn, other: Turn): Promise<VersusReport> {
  const cases = { 'this checkout': ours, 'the other': other };
  const progress = (text: string) => options.progress(`warming up, ${text}`);
  await inTurns({ rounds: WARM_UP_ROUNDS, progress }, cases);
  const times = await inTurns({ ...options, alternates: true }, cases);
  const ratios = times['this checkout'].map((us, i) => us / times['the other'][i]!);
  return {
    this_us_per_transfer: round(mean(times['this checkout']), 1),
    other_us_per_transfer: round(mean(times['the other']), 1),
    ratio: { mean: round(mean(ratios), 3), standard_error: round(standardError(ratios), 3) },
  };
}
