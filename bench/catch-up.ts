import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient, Topology } from '../client/index.ts';
import { loneClientsOf } from '../live/cluster/clients.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { BenchAccounts } from './accounts.ts';
import { latencyOf } from './latency.ts';
import { type LoadOptions, loadAtRate, loadCount } from './load.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';

export interface CatchUpOptions extends OnClusterOptions {
  /** This many transfers are booked while the server is down. */
  readonly transfers: number;
  /** The others keep so much of their logs. A server that has missed more has to copy the books. */
  readonly logKeepMib: number;
  readonly accounts: number;
  /** This many transfers a second are booked one by one while the server catches up. */
  readonly perSecond: number;
}

/** The `--json` line holds exactly this. */
export interface CatchUpReport {
  readonly transfers: number;
  readonly units: number;
  readonly log_keep_mib: number;
  /** How many units copied the books; the others were sent the log. */
  readonly copied_units: number;
  /** The time from the start of the server's process until it has applied as much as the others. */
  readonly seconds: number;
  readonly seconds_until_ready: number;
  readonly load_per_second: number;
  readonly latency_ms: { readonly p50: number; readonly p99: number };
}

const LATE = 3;
/** Transfers are booked in requests of this size while the server is down. */
const BATCH = 8_190;
const SETTLE_MS = 10_000;
const CAUGHT_UP_MS_MAX = 300_000;
/**
 * A follower may be so many entries behind a leader when two servers answer one after the other.
 */
const LAG_ENTRIES = 30;
const LOAD_SECONDS = 5;

/**
 * Measures how long a server that was killed takes to catch up under load with what was booked
 * without it.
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
  const accounts = await BenchAccounts.create(clients[0]!, options.accounts);
  const others = clients.filter((_, i) => i + 1 !== LATE);
  cluster.kill(LATE, 'SIGKILL', { hold: true });
  progress(`${transfers} transfers without server ${LATE}`);
  const load: LoadOptions = { clients: others, accounts, batch: BATCH, crossings: 0.1, seconds: 0 };
  await loadCount(load, transfers);
  // The books take the transfers in, and the log lets go of what nobody needs.
  await sleep(SETTLE_MS);
  signal.throwIfAborted();

  progress(`server ${LATE} comes back, under ${perSecond} transfers a second`);
  const single = { ...load, batch: 1, seconds: LOAD_SECONDS };
  let loading = true;
  const latencies: number[] = [];
  const loaded = (async () => {
    while (loading) latencies.push(...(await loadAtRate(single, perSecond)));
  })();
  const startMs = performance.now();
  let readyMs = 0;
  const ready = cluster.restart(LATE).then(() => {
    readyMs = performance.now() - startMs;
  });
  const late = loneClientsOf(cluster, { retryWindowMs: 500 })[LATE - 1]!;
  await caughtUp(others[0]!, late);
  const seconds = (performance.now() - startMs) / 1_000;
  await ready;
  loading = false;
  await loaded;
  const { p50, p99 } = latencyOf(latencies.sort((a, b) => a - b));
  return {
    transfers,
    units,
    log_keep_mib: options.logKeepMib,
    copied_units: copiedUnits(cluster.server(LATE).folder),
    seconds: round(seconds),
    seconds_until_ready: round(readyMs / 1_000),
    load_per_second: perSecond,
    latency_ms: { p50, p99 },
  };
}

/**
 * Waits until the late server has applied all that the other one knows to be committed, but for
 * what is on its way.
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

/** Counts the units whose books the server has copied, as its log tells. */
function copiedUnits(folder: string): number {
  return readFileSync(join(folder, 'server.log'), 'utf8').split('books installed').length - 1;
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
