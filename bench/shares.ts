import { setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelClient } from '../client/index.ts';
import { certsFolderOf, tlsFilesIn } from '../live/cluster/certificates.ts';
import { BenchAccounts } from './accounts.ts';
import { type Latency, latencyOf } from './latency.ts';
import { loadFully } from './load.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { type Asked, SmallClient } from './overload/small-client.ts';

export interface SharesOptions extends OnClusterOptions {
  readonly accounts: number;
  /** Each request of the greedy client has so many transfers. */
  readonly batch: number;
  /** The greedy client's grant allows so many transfers a second; 0 is no limit. */
  readonly rate: number;
  readonly rounds: number;
  /** Each half of a round takes this long. */
  readonly seconds: number;
}

/** What a small client saw of one kind of request. */
export interface Comparison {
  readonly alone_ms: Latency;
  readonly beside_ms: Latency;
  readonly p50_times: number;
  readonly p99_times: number;
  readonly failures: number;
}

/** The `--json` line holds exactly this. */
export interface SharesReport {
  readonly batch: number;
  readonly granted_per_second: number | null;
  readonly lookups: Comparison;
  readonly transfers: Comparison;
  readonly greedy_alone_per_second: number;
  readonly greedy_beside_per_second: number;
}

/** Times are in ms since 1970. */
interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

const GREEDY = 'greedy';
const GREEDY_GRANT = { name: `cert:${GREEDY}`, role: 'writer' } as const;
const GREEDY_IN_FLIGHT = 24;
/** Under a low limit the last of the greedy client's requests waits for minutes. */
const GREEDY_PATIENCE_MS = 3_600_000;
const SMALL_PER_SECOND = 20;
/** Servers get this long to write into their books what the greedy client has left. */
const SETTLE_MS = 3_000;
/** The greedy client's thread yields by this much, as if it had a machine of its own. */
const NICENESS = 10;

/** Measures a small client alone and beside a greedy one, in turns. Both ask the same server. */
export function benchShares(options: SharesOptions): Promise<SharesReport> {
  return onCluster(options, { zones: 3, administrators: [GREEDY] }, async (cluster) => {
    const addresses = cluster.addresses.slice(0, 1);
    const tls = tlsFilesIn(certsFolderOf(options.dataDir), GREEDY);
    const greedy = new EvenkeelClient({ addresses, tls, retryWindowMs: GREEDY_PATIENCE_MS });
    cluster.once('stopping', () => greedy.close());
    await greedy.grant(GREEDY_GRANT);
    await greedy.grant({ name: 'local', role: 'reader' });
    await greedy.grant({ name: 'local', role: 'writer' });
    return measure(options, greedy, addresses);
  });
}

async function measure(
  options: SharesOptions,
  greedy: EvenkeelClient,
  addresses: readonly string[],
): Promise<SharesReport> {
  const { batch, seconds, progress } = options;
  progress(`opening ${options.accounts} accounts`);
  const accounts = await BenchAccounts.create(greedy, options.accounts);
  await greedy.grant({ ...GREEDY_GRANT, transfersPerSecond: options.rate });
  const load = async () => {
    const asked = { clients: [greedy], accounts, batch, seconds, crossings: 0.1 };
    const result = await loadFully(asked, GREEDY_IN_FLIGHT);
    return result.answered / result.seconds;
  };
  progress('the greedy client alone');
  const before = await load();
  const task = { addresses, accounts: options.accounts, perSecond: SMALL_PER_SECOND };
  const small = new SmallClient({ ...task, looksUp: true });
  // Linux sets the priority of this thread alone, and of those that it starts later.
  if (process.platform === 'linux') setPriority(NICENESS);
  try {
    const { alone, beside, rates } = await takeTurns(options, load);
    const all = await small.stop();
    progress('the greedy client alone again');
    await sleep(SETTLE_MS);
    const after = await load();
    const of = (kind: Asked['kind']) => all.filter((asked) => asked.kind === kind);
    return {
      batch,
      granted_per_second: options.rate || null,
      lookups: compare(of('lookup'), alone, beside),
      transfers: compare(of('transfer'), alone, beside),
      greedy_alone_per_second: mean([before, after]),
      greedy_beside_per_second: mean(rates),
    };
  } finally {
    await small.end();
  }
}

async function takeTurns(
  { rounds, seconds, progress, signal }: SharesOptions,
  load: () => Promise<number>,
) {
  const alone: Span[] = [];
  const beside: Span[] = [];
  const rates: number[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}: the small client alone`);
    await sleep(SETTLE_MS + seconds * 1_000, undefined, { signal });
    const turnMs = Date.now();
    alone.push({ fromMs: turnMs - seconds * 1_000, toMs: turnMs });
    progress(`round ${round} of ${rounds}: beside the greedy one`);
    rates.push(await load());
    beside.push({ fromMs: turnMs, toMs: Date.now() });
  }
  return { alone, beside, rates };
}

function compare(all: readonly Asked[], alone: Span[], beside: Span[]): Comparison {
  const [own, shared] = [latencyIn(all, alone), latencyIn(all, beside)];
  return {
    alone_ms: own,
    beside_ms: shared,
    p50_times: Math.round((10 * shared.p50) / own.p50) / 10,
    p99_times: Math.round((10 * shared.p99) / own.p99) / 10,
    failures: all.filter(({ failure }) => failure !== null).length,
  };
}

function latencyIn(all: readonly Asked[], spans: readonly Span[]): Latency {
  const within = all.filter(({ dueMs }) =>
    spans.some(({ fromMs, toMs }) => dueMs >= fromMs && dueMs < toMs),
  );
  return latencyOf(within.map(({ tookMs }) => tookMs).sort((a, b) => a - b));
}

function mean(rates: readonly number[]): number {
  return Math.round(rates.reduce((sum, rate) => sum + rate) / rates.length);
}
