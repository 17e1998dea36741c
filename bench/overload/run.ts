import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelClient } from '../../client/index.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { type Load, openLoad } from '../runner/load.ts';
import { withSmallClient } from '../runner/small-client.ts';
import {
  failuresByReason,
  type Latency,
  latencyOf,
  round,
  type Span,
  type Timings,
  timed,
  tookWithin,
} from '../runner/timings.ts';
import { withPeakMib } from '../usage.ts';
import { CpuQuota } from './cpu-quota.ts';
import { type Count, LargeClients } from './load.ts';

export interface OverloadOptions extends OnClusterOptions {
  readonly accounts: number;
  readonly clients: number;
  /** This many times the highest rate is asked for. */
  readonly times: number;
  readonly seconds: number;
  /** All servers have so many cores together; null stands for those of the machine. */
  readonly cores: number | null;
}

/** The `--json` line holds exactly this. */
export interface OverloadReport {
  readonly clients: number;
  readonly cores: number | null;
  readonly peak_per_second: number;
  readonly offered_per_second: number;
  readonly booked_per_second: number;
  readonly share_of_peak: number;
  /** How often a transfer that was sent at all was sent, on average. */
  readonly sent_times: number;
  /**
   * Transfers that failed, by the code that the large clients told; those that still waited at the
   * end do not count.
   */
  readonly failures: Readonly<Record<string, number>>;
  /** What a client with ten transfers a second saw. */
  readonly small_client: {
    readonly before_ms: Latency;
    readonly overload_ms: Latency;
    readonly failures: Readonly<Record<string, number>>;
  };
  /**
   * The time from the end of the overload until the small client's transfers take as long as
   * before.
   */
  readonly normal_after_seconds: number | null;
  readonly leaders_moved: number;
  /** The memory of the server that took the most. */
  readonly memory_mib: number;
}

/**
 * Large clients give up after this time, as if somebody waited for them. Longer waits would only
 * fill the memory of this process, whose processors the servers share.
 */
const PATIENCE_MS = 5_000;
const WARM_UP_SECONDS = 8;
const PEAK_SECONDS = 15;
const CALM_SECONDS = 10;
const AFTER_SECONDS = 20;
const SMALL_PER_SECOND = 10;
const MEMORY_LOOK_MS = 500;

/** Measures what servers do that are asked for more than they can do. */
export function benchOverload(options: OverloadOptions): Promise<OverloadReport> {
  return onCluster(options, { zones: 3 }, async (cluster, clients) => {
    const pids = cluster.servers.map(({ pid }) => pid!);
    const quota = options.cores === null ? null : new CpuQuota(options.cores, pids);
    const { addresses } = cluster;
    const large = Array.from(
      { length: options.clients },
      () => new EvenkeelClient({ addresses, retryWindowMs: PATIENCE_MS }),
    );
    try {
      const { accounts } = options;
      options.progress(`opening ${accounts} accounts`);
      const load = { ...(await openLoad(clients, options)), clients: large };
      const task = { addresses, accounts, perSecond: SMALL_PER_SECOND, looksUp: false };
      const measuring = withSmallClient(cluster, task, () => overload(options, load, clients[0]!));
      const [[seen, small], mib] = await withPeakMib(pids, MEMORY_LOOK_MS, measuring);
      return { ...reportOf(options, seen, small), memory_mib: Math.round(mib) };
    } finally {
      for (const client of large) client.close();
      quota?.remove();
    }
  });
}

/** What the large clients saw, and when. */
interface Seen {
  readonly peak: number;
  readonly calm: Span;
  readonly surge: Span;
  readonly count: Count;
  readonly leadersMoved: number;
}

async function overload(
  { progress, seconds, times }: OverloadOptions,
  load: Load,
  watcher: EvenkeelClient,
): Promise<Seen> {
  const large = new LargeClients(load);
  progress(`warming up for ${WARM_UP_SECONDS} s`);
  await large.measurePeak(WARM_UP_SECONDS);
  progress(`maximum load, for ${PEAK_SECONDS} s`);
  const peak = await large.measurePeak(PEAK_SECONDS);
  progress(`light load, for ${CALM_SECONDS} s`);
  await sleep(CALM_SECONDS * 500);
  const calm = await timed(() => sleep(CALM_SECONDS * 500));

  progress(`${times} times the maximum load, for ${seconds} s`);
  const termsBefore = await terms(watcher);
  const surge = await timed(() => large.offer(peak * times, seconds));
  const count = structuredClone(large.count);
  for (const client of load.clients) client.close();
  progress(`light load again, for ${AFTER_SECONDS} s`);
  await sleep(AFTER_SECONDS * 1_000);
  return { peak, calm, surge, count, leadersMoved: (await terms(watcher)) - termsBefore };
}

function reportOf(
  { clients, cores }: OverloadOptions,
  { peak, calm, surge, count, leadersMoved }: Seen,
  small: Timings,
): Omit<OverloadReport, 'memory_mib'> {
  const seconds = (surge.toMs - surge.fromMs) / 1_000;
  const before = latencyOf(tookWithin(small, [calm]));
  return {
    clients,
    cores,
    peak_per_second: Math.round(peak),
    offered_per_second: Math.round(count.asked / seconds),
    booked_per_second: Math.round(count.booked / seconds),
    share_of_peak: round(count.booked / seconds / peak),
    sent_times: round(count.sentEachTime / count.sent),
    failures: count.failures,
    small_client: {
      before_ms: before,
      overload_ms: latencyOf(tookWithin(small, [surge])),
      failures: failuresByReason(small),
    },
    normal_after_seconds: normalAfter(small, surge.toMs, before.p99),
    leaders_moved: leadersMoved,
  };
}

/**
 * Finds how long after the overload no more than one request in a hundred fails or takes over twice
 * as long as nearly all did before. Null if more did to the end.
 */
function normalAfter(small: Timings, endMs: number, usualMs: number): number | null {
  const { dueMs, tookMs, failures } = small;
  const limitMs = Math.max(2 * usualMs, 100);
  const since = [...dueMs.keys()].filter((number) => dueMs[number]! >= endMs);
  const off = since.filter((number) => tookMs[number]! > limitMs || failures.has(number));
  const lastTooMany = off.at(-1 - Math.max(1, Math.floor(since.length / 100)));
  if (lastTooMany === undefined) return 0;
  const nextMs = dueMs[lastTooMany + 1];
  return nextMs === undefined ? null : round((nextMs - endMs) / 1_000);
}

/** Sums the terms of all units, which grow by each change of a leader. */
async function terms(client: EvenkeelClient): Promise<number> {
  const { units } = await client.topology();
  return units.reduce((sum, { term }) => sum + term, 0);
}
