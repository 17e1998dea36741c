import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { EvenkeelClient, NewTransfer } from '../client/index.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { median } from '../sim/report/quantile.ts';
import { BenchAccounts, refuseNone } from './accounts.ts';
import { type LoadOptions, loadCount, loadFully } from './load.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { cpuSeconds, diskBytes } from './usage.ts';

export interface GrowthOptions extends OnClusterOptions {
  /** The grown books hold this many transfers before they are measured. */
  readonly transfers: number;
  readonly accounts: number;
  readonly turns: number;
  /** The rate is measured for so long in each turn. */
  readonly seconds: number;
}

export interface GrowthFigures {
  readonly transfers_per_second: number;
  readonly cpu_us_per_transfer: number;
  /** The time that a transfer takes which is sent again, in a batch of transfers of all ages. */
  readonly duplicate_us: number;
  /** The time for the newest rows of an account, with balances. */
  readonly statement_ms: number;
  /** The time from the start of the server's process until it is ready, after an orderly stop. */
  readonly start_ms: number;
}

/** The `--json` line holds exactly this. Figures are medians over the turns. */
export interface GrowthReport {
  readonly transfers: number;
  readonly fill_seconds: number;
  readonly books_bytes_per_transfer: number;
  readonly empty: GrowthFigures;
  readonly grown: GrowthFigures;
  /** Each turn's rate with grown books, divided by that with empty ones, in ascending order. */
  readonly rate_ratios: readonly number[];
}

/** Books count as empty with so many transfers: duplicates and statements need some. */
export const EMPTY_TRANSFERS = 100_000;
export const STATEMENT_ROWS = 10;
const SERVER = 1;
const BATCH = 8_190;
const CROSSINGS = 0.1;
const FILL_STEP_TRANSFERS = 250_000;
const DUPLICATES = 1_000;
const STATEMENTS = 100;
const WARM_UP_SECONDS = 2;
const SEALED_MS_MAX = 120_000;

/** A server whose books are filled. */
interface Filled {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
  readonly load: LoadOptions;
  /** These were booked at even steps while the books grew. */
  readonly samples: readonly NewTransfer[];
}

/**
 * Fills the books of one server through its API. Then that server takes turns with new ones, so
 * that what else the machine does slows both alike.
 */
export function benchGrowth(options: GrowthOptions): Promise<GrowthReport> {
  const { transfers, turns, progress } = options;
  const startMs = performance.now();
  return onFilled(options, transfers, async (large) => {
    const fillSeconds = (performance.now() - startMs) / 1_000;
    // A server that stops takes the WAL of its books in, so that only what stays is counted.
    await timedStart(large.cluster);
    const bytes = diskBytes(join(large.cluster.server(SERVER).folder, 'data', 'books'));
    const empty: GrowthFigures[] = [];
    const grown: GrowthFigures[] = [];
    const quiet = { ...options, progress: () => {} };
    for (let turn = 1; turn <= turns; turn++) {
      progress(`turn ${turn} of ${turns}: empty books`);
      empty.push(await onFilled(quiet, EMPTY_TRANSFERS, measure));
      progress(`turn ${turn} of ${turns}: grown books`);
      grown.push(await measure(large));
    }
    return {
      transfers,
      fill_seconds: Math.round(fillSeconds),
      books_bytes_per_transfer: Math.round(bytes / transfers),
      empty: medians(empty),
      grown: medians(grown),
      rate_ratios: grown
        .map((each, i) => round(each.transfers_per_second / empty[i]!.transfers_per_second))
        .sort((a, b) => a - b),
    };
  });
}

async function onFilled<T>(
  options: GrowthOptions,
  transfers: number,
  work: (filled: Filled) => Promise<T>,
): Promise<T> {
  const dataDir = mkdtempSync(join(options.dataDir, 'books-'));
  const result = await onCluster(
    { ...options, dataDir },
    { zones: 1 },
    async (cluster, clients) => {
      const client = clients[0]!;
      const accounts = await BenchAccounts.create(client, options.accounts);
      const load = {
        clients,
        accounts,
        batch: BATCH,
        crossings: CROSSINGS,
        seconds: options.seconds,
      };
      options.progress(`booking ${transfers} transfers`);
      const samples = await fill(options, load, transfers);
      await cluster.seal(SEALED_MS_MAX);
      return work({ cluster, client, load, samples });
    },
  );
  rmSync(dataDir, { recursive: true, force: true });
  return result;
}

/** Books so many transfers, and gives samples of them. */
async function fill(
  options: GrowthOptions,
  load: LoadOptions,
  transfers: number,
): Promise<NewTransfer[]> {
  const samples: NewTransfer[] = [];
  for (let done = 0; done < transfers; done += FILL_STEP_TRANSFERS) {
    options.signal.throwIfAborted();
    options.onWait?.(`booked ${done} of ${transfers} transfers`);
    const count = Math.min(FILL_STEP_TRANSFERS, transfers - done);
    const length = Math.ceil((DUPLICATES * count) / transfers);
    const some = Array.from({ length }, () => load.accounts.transfer(CROSSINGS));
    refuseNone(await load.clients[0]!.createTransfers(some));
    samples.push(...some);
    await loadCount(load, count - length);
  }
  return samples;
}

/** The start comes first, so that the server has no transfer in memory and must read its books. */
async function measure(filled: Filled): Promise<GrowthFigures> {
  const { cluster, load } = filled;
  const startMs = await timedStart(cluster);
  const statementMs = await timedStatement(filled);
  const duplicateMs = await timedDuplicate(filled);
  await loadFully({ ...load, seconds: WARM_UP_SECONDS });
  await cluster.seal(SEALED_MS_MAX);
  const { pid } = cluster.server(SERVER);
  if (pid === null) throw new Error('the server died under load');
  const cpuBefore = cpuSeconds(pid);
  const { answered, seconds } = await loadFully(load);
  await cluster.seal(SEALED_MS_MAX);
  return {
    transfers_per_second: answered / seconds,
    cpu_us_per_transfer: ((cpuSeconds(pid) - cpuBefore) * 1e6) / answered,
    duplicate_us: duplicateMs * 1_000,
    statement_ms: statementMs,
    start_ms: startMs,
  };
}

async function timedStart(cluster: LocalCluster): Promise<number> {
  await cluster.server(SERVER).end();
  const startMs = performance.now();
  await cluster.restart(SERVER);
  return performance.now() - startMs;
}

/** The median leaves out that the first call has to connect again. */
async function timedStatement({ client, samples }: Filled): Promise<number> {
  const query = { balances: true, reversed: true, limit: STATEMENT_ROWS };
  const timesMs: number[] = [];
  for (const { debitAccountId } of samples.slice(0, STATEMENTS)) {
    const startMs = performance.now();
    const rows = await Array.fromAsync(client.statement(debitAccountId!, query));
    timesMs.push(performance.now() - startMs);
    if (rows.length === 0) throw new Error(`the statement of account ${debitAccountId} is empty`);
  }
  return median(timesMs);
}

async function timedDuplicate({ client, samples }: Filled): Promise<number> {
  const startMs = performance.now();
  const results = await client.createTransfers(samples);
  const tookMs = performance.now() - startMs;
  const missed = results.find(({ status }) => status !== 'exists');
  if (missed !== undefined) throw new Error(`a duplicate was answered with ${missed.status}`);
  return tookMs / samples.length;
}

function medians(turns: readonly GrowthFigures[]): GrowthFigures {
  const of = (figure: keyof GrowthFigures): number => median(turns.map((turn) => turn[figure]));
  return {
    transfers_per_second: Math.round(of('transfers_per_second')),
    cpu_us_per_transfer: round(of('cpu_us_per_transfer')),
    duplicate_us: round(of('duplicate_us')),
    statement_ms: round(of('statement_ms')),
    start_ms: Math.round(of('start_ms')),
  };
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
