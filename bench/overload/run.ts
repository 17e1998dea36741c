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
  type TimeSpan,
  type Timings,
  timed,
  tookWithin,
} from '../runner/timings.ts';
import { withPeakMib } from '../usage.ts';
import { CpuQuota } from './cpu-quota.ts';
import { LargeClients, type LoadCounts } from './load.ts';

export interface OverloadOptions extends OnClusterOptions {
  readonly accounts: number;
  readonly clients: number;
  /** Offered load, as a multiple of the measured peak rate. */
  readonly times: number;
  readonly seconds: number;
  /** CPU quota for all servers together, in cores. Null means no quota. */
  readonly cores: number | null;
}

/** Result of `bench overload`, as `--json` prints it. */
export interface OverloadReport {
  readonly clients: number;
  readonly cores: number | null;
  readonly peak_per_second: number;
  readonly offered_per_second: number;
  readonly booked_per_second: number;
  readonly share_of_peak: number;
  /** Average number of sends, including retries, per transfer that was sent at least once. */
  readonly sent_times: number;
  /**
   * The heavy clients' failed transfers by error code. Transfers that were still waiting at the end
   * are not counted.
   */
  readonly failures: Readonly<Record<string, number>>;
  /** Latency and failures of a light client that sends 10 transfers per second throughout. */
  readonly small_client: {
    readonly before_ms: Latency;
    readonly overload_ms: Latency;
    readonly failures: Readonly<Record<string, number>>;
  };
  /**
   * Time from the end of the overload until the light client's latency was back to normal. Null if
   * it never was.
   */
  readonly normal_after_seconds: number | null;
  readonly leaders_moved: number;
  /** Peak resident memory of any one server. */
  readonly memory_mib: number;
}

/**
 * Retry window of the heavy clients, short as if a user were waiting. A longer one would only fill
 * the memory of this process, which shares its CPUs with the servers.
 */
const RETRY_MS = 5_000;
const WARM_UP_SECONDS = 8;
const PEAK_SECONDS = 15;
const CALM_SECONDS = 10;
const AFTER_SECONDS = 20;
const SMALL_PER_SECOND = 10;
const MEMORY_POLL_MS = 500;

/**
 * Measures throughput, fairness and recovery when servers are offered more load than they can
 * handle.
 */
export function benchOverload(options: OverloadOptions): Promise<OverloadReport> {
  return onCluster(options, { zones: 3 }, async (cluster, clients) => {
    const pids = cluster.servers.map(({ pid }) => pid!);
    const quota = options.cores === null ? null : new CpuQuota(options.cores, pids);
    const { addresses } = cluster;
    const large = Array.from(
      { length: options.clients },
      () => new EvenkeelClient({ addresses, retryWindowMs: RETRY_MS }),
    );
    try {
      const { accounts } = options;
      options.progress(`opening ${accounts} accounts`);
      const load = { ...(await openLoad(clients, options)), clients: large };
      const task = { addresses, accounts, perSecond: SMALL_PER_SECOND, looksUp: false };
      const measuring = withSmallClient(cluster, task, () => overload(options, load, clients[0]!));
      const [[seen, small], mib] = await withPeakMib(pids, MEMORY_POLL_MS, measuring);
      return { ...reportOf(options, seen, small), memory_mib: Math.round(mib) };
    } finally {
      for (const client of large) client.close();
      quota?.remove();
    }
  });
}

/**
 * The heavy clients' results: peak rate, counts during the overload, and the time spans of light
 * load (`calm`) and overload (`surge`).
 */
interface Seen {
  readonly peak: number;
  readonly calm: TimeSpan;
  readonly surge: TimeSpan;
  readonly count: LoadCounts;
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
 * Returns the seconds from `endMs` until latency is back to normal, or null if it never is. A
 * request is abnormal if it fails, or takes longer than both 100 ms and twice `usualMs`. Normal
 * means that the abnormal requests still to come are at most 1 % of all since `endMs`, or just one.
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

/** Returns the sum of all units' Raft terms, which grows with each change of leader. */
async function terms(client: EvenkeelClient): Promise<number> {
  const { units } = await client.topology();
  return units.reduce((sum, { term }) => sum + term, 0);
}
