import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient, Topology } from '../client/index.ts';
import { pinnedClientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { loadAtRate, loadCount, openLoad } from './runner/load.ts';
import { latencyOf, round, type Timings, timed } from './runner/timings.ts';

export interface CatchUpOptions extends OnClusterOptions {
  /** Number of transfers booked while the server is down. */
  readonly transfers: number;
  /**
   * Amount of log that servers retain, in MiB. A server that has missed more needs a snapshot of
   * the books.
   */
  readonly logKeepMib: number;
  readonly accounts: number;
  /** Background load while the server catches up, in single transfers per second. */
  readonly perSecond: number;
}

/** Result of `bench catch-up`, as `--json` prints it. */
export interface CatchUpReport {
  readonly transfers: number;
  readonly units: number;
  readonly log_keep_mib: number;
  /** Number of units that caught up by snapshot. The remaining units were sent the log. */
  readonly copied_units: number;
  /**
   * Time from restarting the server's process until it has applied what the other servers have
   * committed.
   */
  readonly seconds: number;
  readonly seconds_until_ready: number;
  readonly load_per_second: number;
  readonly latency_ms: { readonly p50: number; readonly p99: number };
}

const LATE = 3;
const SETTLE_MS = 10_000;
const CAUGHT_UP_MS_MAX = 300_000;
/**
 * Lag in log entries that still counts as caught up. The two servers are polled at slightly
 * different times, while writes continue.
 */
const LAG_ENTRIES = 30;
const LOAD_SECONDS = 5;

/**
 * Kills a server, books transfers without it, and measures how long it takes to catch up under
 * load.
 */
export function benchCatchUp(options: CatchUpOptions): Promise<CatchUpReport> {
  const overrides = { limits: { logKeepBytes: options.logKeepMib * 2 ** 20 } };
  return onCluster(options, { zones: 3, overrides }, (cluster, clients) =>
    measure(options, cluster, clients),
  );
}

async function measure(
  options: CatchUpOptions,
  cluster: LocalCluster,
  clients: readonly EvenkeelClient[],
): Promise<CatchUpReport> {
  const { progress, transfers, perSecond, units, signal } = options;
  const others = clients.filter((_, i) => i + 1 !== LATE);
  const load = await openLoad(others, options);
  cluster.kill(LATE, 'SIGKILL', { hold: true });
  progress(`${transfers} transfers without server ${LATE}`);
  await loadCount(load, transfers);
  // Let the servers write the transfers back to their books and truncate their logs.
  await sleep(SETTLE_MS);
  signal.throwIfAborted();

  progress(`server ${LATE} comes back, under ${perSecond} transfers a second`);
  const late = pinnedClientsOf(cluster, { retryWindowMs: 500 })[LATE - 1]!;
  let isLoading = true;
  const loading = async (): Promise<number[]> => {
    const all: Timings[] = [];
    while (isLoading) all.push(await loadAtRate({ ...load, batch: 1 }, perSecond, LOAD_SECONDS));
    return all.flatMap(({ tookMs }) => tookMs);
  };
  const comingBack = () =>
    Promise.all([
      timed(() => cluster.restart(LATE)),
      timed(() => caughtUp(others[0]!, late)),
    ]).finally(() => {
      isLoading = false;
    });
  const [tookMs, [ready, synced]] = await Promise.all([loading(), comingBack()]);
  const { p50, p99 } = latencyOf(tookMs);
  return {
    transfers,
    units,
    log_keep_mib: options.logKeepMib,
    copied_units: copiedUnits(cluster.server(LATE).folder),
    seconds: round((synced.toMs - ready.fromMs) / 1_000),
    seconds_until_ready: round(ready.seconds),
    load_per_second: perSecond,
    latency_ms: { p50, p99 },
  };
}

/**
 * Waits until the `late` server has applied, in every unit, what `other` knows to be committed,
 * give or take LAG_ENTRIES. Returns the time waited, in ms.
 */
function caughtUp(other: EvenkeelClient, late: EvenkeelClient): Promise<number> {
  return until('the late server to catch up', CAUGHT_UP_MS_MAX, async () => {
    const [ahead, behind] = await Promise.all([
      other.topology(),
      late.topology().catch(() => null),
    ]);
    return behind !== null && isCaughtUp(ahead, behind);
  });
}

function isCaughtUp(ahead: Topology, behind: Topology): boolean {
  return ahead.units.every(({ id, commitIndex }) => {
    const unit = behind.units.find((candidate) => candidate.id === id);
    return unit !== undefined && commitIndex - unit.appliedIndex <= LAG_ENTRIES;
  });
}

/**
 * Counts the snapshots that the server in `folder` has installed, by searching its `server.log`.
 */
function copiedUnits(folder: string): number {
  return readFileSync(join(folder, 'server.log'), 'utf8').split('books installed').length - 1;
}
