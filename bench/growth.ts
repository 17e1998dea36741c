import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { EvenkeelClient, NewTransfer } from '../client/index.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { median } from '../sim/report/quantile.ts';
import { refuseNone } from './accounts.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { CROSSINGS, type Load, loadCount, loadFully, openLoad } from './runner/load.ts';
import { round, timed } from './runner/timings.ts';
import { inTurns } from './runner/turns.ts';
import { diskBytes, serversCpuSeconds } from './usage.ts';

export interface GrowthOptions extends OnClusterOptions {
  /** The grown books hold this many transfers before they are measured. */
  readonly transfers: number;
  readonly accounts: number;
  readonly rounds: number;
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
const FILL_STEP_TRANSFERS = 250_000;
const DUPLICATES = 1_000;
const STATEMENTS = 100;
const WARM_UP_SECONDS = 2;

/** A server whose books are filled. */
interface Filled {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
  readonly load: Load;
  /** These were booked at even steps while the books grew. */
  readonly samples: readonly NewTransfer[];
}

/**
 * Fills the books of one server through its API. Then that server takes turns with new ones, so
 * that what else the machine does slows both alike.
 */
export function benchGrowth(options: GrowthOptions): Promise<GrowthReport> {
  const { transfers, seconds } = options;
  const startMs = performance.now();
  return onFilled(options, transfers, async (large) => {
    const fillSeconds = (performance.now() - startMs) / 1_000;
    // A server that stops takes the WAL of its books in, so that only what stays is counted.
    await timedStart(large.cluster);
    const bytes = diskBytes(join(large.cluster.server(SERVER).folder, 'data', 'books'));
    const quiet = { ...options, progress: () => {} };
    const { empty, grown } = await inTurns(options, {
      empty: () => onFilled(quiet, EMPTY_TRANSFERS, (small) => measure(small, seconds)),
      grown: () => measure(large, seconds),
    });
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
      const load = await openLoad(clients, options);
      options.progress(`booking ${transfers} transfers`);
      const samples = await fill(options, load, transfers);
      await cluster.seal(SETTLE_MS_MAX);
      return work({ cluster, client: clients[0]!, load, samples });
    },
  );
  rmSync(dataDir, { recursive: true, force: true });
  return result;
}

/** Books so many transfers, and gives samples of them. */
async function fill(options: GrowthOptions, load: Load, transfers: number): Promise<NewTransfer[]> {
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
async function measure(filled: Filled, seconds: number): Promise<GrowthFigures> {
  const { cluster, load } = filled;
  const startMs = await timedStart(cluster);
  const statementMs = await timedStatement(filled);
  const duplicateMs = await timedDuplicate(filled);
  await loadFully(load, WARM_UP_SECONDS);
  await cluster.seal(SETTLE_MS_MAX);
  const cpuBefore = serversCpuSeconds(cluster);
  const { answered, perSecond } = await loadFully(load, seconds);
  await cluster.seal(SETTLE_MS_MAX);
  return {
    transfers_per_second: perSecond,
    cpu_us_per_transfer: ((serversCpuSeconds(cluster) - cpuBefore) * 1e6) / answered,
    duplicate_us: duplicateMs * 1_000,
    statement_ms: statementMs,
    start_ms: startMs,
  };
}

async function timedStart(cluster: LocalCluster): Promise<number> {
  await cluster.server(SERVER).end();
  return (await timed(() => cluster.restart(SERVER))).ms;
}

/** The median leaves out that the first call has to connect again. */
async function timedStatement({ client, samples }: Filled): Promise<number> {
  const query = { balances: true, reversed: true, limit: STATEMENT_ROWS };
  const timesMs: number[] = [];
  for (const { debitAccountId } of samples.slice(0, STATEMENTS)) {
    const read = () => Array.fromAsync(client.statement(debitAccountId!, query));
    const { result: rows, ms } = await timed(read);
    timesMs.push(ms);
    if (rows.length === 0) throw new Error(`the statement of account ${debitAccountId} is empty`);
  }
  return median(timesMs);
}

async function timedDuplicate({ client, samples }: Filled): Promise<number> {
  const { result, ms } = await timed(() => client.createTransfers(samples));
  const missed = result.find(({ status }) => status !== 'exists');
  if (missed !== undefined) throw new Error(`a duplicate was answered with ${missed.status}`);
  return ms / samples.length;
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
