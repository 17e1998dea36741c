import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelClient } from '../client/index.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { tlsFilesIn } from '../server/system/tls/names.ts';
import { certsFolderOf } from '../tools/local/certificates.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { loadFully, openLoad } from './runner/load.ts';
import { inRounds } from './runner/rounds.ts';
import { withSmallClient } from './runner/small-client.ts';
import {
  type Latency,
  latencyOf,
  mean,
  round,
  type TimeSpan,
  type Timings,
  timed,
  tookWithin,
} from './runner/timings.ts';

export interface SharesOptions extends OnClusterOptions {
  readonly accounts: number;
  /** Transfers per request of the greedy client. */
  readonly batch: number;
  /** Rate limit in the greedy client's grant, in transfers per second. Null means no limit. */
  readonly rate: number | null;
  readonly rounds: number;
  /** Length of each half of a round: the small client alone, and beside the greedy client. */
  readonly seconds: number;
}

/**
 * The small client's latency for one kind of request, alone and beside the greedy client, with the
 * ratios of the two.
 */
export interface LatencyComparison {
  readonly alone_ms: Latency;
  readonly beside_ms: Latency;
  readonly p50_times: number;
  readonly p99_times: number;
  readonly failures: number;
}

/** Result of `bench shares`, as `--json` prints it. */
export interface SharesReport {
  readonly batch: number;
  readonly granted_per_second: number | null;
  readonly lookups: LatencyComparison;
  readonly transfers: LatencyComparison;
  readonly greedy_alone_per_second: number;
  readonly greedy_beside_per_second: number;
}

const GREEDY = 'greedy';
const GREEDY_GRANT = { name: `cert:${GREEDY}`, role: 'writer' } as const;
const GREEDY_IN_FLIGHT = 24;
/** The greedy client's retry window. Under a low rate limit its last request waits for minutes. */
const GREEDY_RETRY_MS = 3_600_000;
/** Requests per second of the small client: half transfers, half account lookups. */
const SMALL_PER_SECOND = 40;
/** Pause after the greedy client's load, in which the servers write the backlog to their books. */
const SETTLE_MS = 3_000;

/**
 * Measures fairness between clients: a small client's latency, alternately alone and beside a
 * greedy client on the same server.
 */
export function benchShares(options: SharesOptions): Promise<SharesReport> {
  return onCluster(options, { zones: 3, administrators: [GREEDY] }, async (cluster) => {
    const addresses = cluster.addresses.slice(0, 1);
    const tls = tlsFilesIn(certsFolderOf(options.dataDir), GREEDY);
    const greedy = new EvenkeelClient({ addresses, tls, retryWindowMs: GREEDY_RETRY_MS });
    cluster.once('stopping', () => greedy.close());
    await greedy.grant(GREEDY_GRANT);
    await greedy.grant({ name: 'local', role: 'reader' });
    await greedy.grant({ name: 'local', role: 'writer' });
    return measure(options, cluster, greedy, addresses);
  });
}

async function measure(
  options: SharesOptions,
  cluster: LocalCluster,
  greedy: EvenkeelClient,
  addresses: readonly string[],
): Promise<SharesReport> {
  const { accounts, seconds, progress, signal } = options;
  progress(`opening ${accounts} accounts`);
  const load = await openLoad([greedy], options);
  await greedy.grant({ ...GREEDY_GRANT, transfersPerSecond: options.rate ?? 0 });
  const greedyRate = async () => (await loadFully(load, seconds, GREEDY_IN_FLIGHT)).perSecond;
  const pause = (ms: number) => sleep(ms, null, { signal });
  progress('the greedy client alone');
  const before = await greedyRate();
  const task = { addresses, accounts, perSecond: SMALL_PER_SECOND, looksUp: true };
  const [{ alone, beside }, small] = await withSmallClient(cluster, task, () =>
    inRounds(options, {
      alone: () => pause(SETTLE_MS).then(() => timed(() => pause(seconds * 1_000))),
      beside: () => timed(greedyRate),
    }),
  );
  progress('the greedy client alone again');
  await pause(SETTLE_MS);
  const after = await greedyRate();
  return {
    batch: options.batch,
    granted_per_second: options.rate,
    lookups: compare(everySecond(small, 1), alone, beside),
    transfers: compare(everySecond(small, 0), alone, beside),
    greedy_alone_per_second: Math.round(mean([before, after])),
    greedy_beside_per_second: Math.round(mean(beside.map(({ result }) => result))),
  };
}

/**
 * Returns the timings of the even-numbered (`first` = 0) or odd-numbered requests, renumbered from
 * 0.
 */
function everySecond({ dueMs, tookMs, failures }: Timings, first: 0 | 1): Timings {
  const isKept = (_: number, number: number) => number % 2 === first;
  const failed = [...failures].filter(([number]) => number % 2 === first);
  return {
    dueMs: dueMs.filter(isKept),
    tookMs: tookMs.filter(isKept),
    failures: new Map(failed.map(([number, reason]) => [number >> 1, reason])),
  };
}

function compare(
  timings: Timings,
  alone: readonly TimeSpan[],
  beside: readonly TimeSpan[],
): LatencyComparison {
  const own = latencyOf(tookWithin(timings, alone));
  const shared = latencyOf(tookWithin(timings, beside));
  return {
    alone_ms: own,
    beside_ms: shared,
    p50_times: round(shared.p50 / own.p50, 1),
    p99_times: round(shared.p99 / own.p99, 1),
    failures: timings.failures.size,
  };
}
