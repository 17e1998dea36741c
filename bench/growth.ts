import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { EvenkeelClient, NewTransfer } from '../client/index.ts';
import { ServerViews } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { median } from '../sim/report/quantile.ts';
import { assertOk } from './accounts.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { drawTransfer, type Load, loadCount, loadFully, openLoad } from './runner/load.ts';
import { inRounds } from './runner/rounds.ts';
import { round, timed } from './runner/timings.ts';
import { NO_TIMED_SEALS, settleAndSeal } from './settle.ts';
import { diskBytes, residentMib, serversCpuSeconds } from './usage.ts';

export interface GrowthOptions extends OnClusterOptions {
  /** Number of transfers that are booked to grow the books before they are measured. */
  readonly transfers: number;
  readonly accounts: number;
  /**
   * Path of another checkout's `cmd/main.ts`, to compare with its equally large books. Null
   * compares with nearly empty books.
   */
  readonly otherMain: string | null;
  readonly rounds: number;
  /** Length of each throughput measurement. */
  readonly seconds: number;
}

export interface GrowthMetrics {
  readonly transfers_per_second: number;
  readonly cpu_us_per_transfer: number;
  /** Time per transfer to answer a batch of resent transfers of all ages with `exists`. */
  readonly duplicate_us: number;
  /** Median time to read the newest 10 rows of an account's statement, with balances. */
  readonly statement_ms: number;
  /** Median time to find a transfer by its `userData64`. */
  readonly lookup_ms: number;
  /**
   * Resident memory after a restart, less that of the server when it was empty, divided by the
   * number of accounts.
   */
  readonly memory_bytes_per_account: number;
  /** Time from starting the server's process until it is ready, after a clean shutdown. */
  readonly start_ms: number;
}

/**
 * Result of `bench growth`, as `--json` prints it. The measurements are medians over the rounds.
 */
export interface GrowthReport {
  readonly transfers: number;
  readonly fill_seconds: number;
  /**
   * Size of the books on disk divided by `transfers`. The size includes the accounts and their
   * opening deposits.
   */
  readonly books_bytes_per_transfer: number;
  /** Baseline with nearly empty books. Absent if another checkout is the baseline. */
  readonly empty?: GrowthMetrics;
  /** Baseline from another checkout with equally large books. Absent unless one was given. */
  readonly other?: GrowthMetrics;
  readonly grown: GrowthMetrics;
  /**
   * For each round, the throughput with grown books divided by the baseline's, sorted in ascending
   * order.
   */
  readonly rate_ratios: readonly number[];
}

/**
 * Number of transfers in the "empty" baseline books. The duplicate and statement measurements need
 * some.
 */
export const EMPTY_TRANSFERS = 100_000;
export const STATEMENT_ROWS = 10;
const SERVER = 1;
const FILL_STEP_TRANSFERS = 250_000;
const DUPLICATES = 1_000;
const READS = 100;
const WARM_UP_SECONDS = 2;

/** A one-server cluster whose books have been filled with transfers. */
interface Filled {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
  readonly views: ServerViews;
  readonly load: Load;
  /** Resident memory of the server before it had any account, in MiB. */
  readonly bareMib: number;
  /**
   * About 1,000 booked transfers, spread evenly over the history, for timing reads and duplicates.
   */
  readonly samples: readonly NewTransfer[];
}

/**
 * Measures how throughput, reads, memory and start time change as the books grow. Fills one server
 * through its API, then alternates between it and a baseline (a new server, or another checkout's),
 * so that other load on the machine slows both alike.
 */
export function benchGrowth(options: GrowthOptions): Promise<GrowthReport> {
  const { transfers, seconds, otherMain } = options;
  const startMs = performance.now();
  return onFilled(options, transfers, async (large) => {
    const fillSeconds = (performance.now() - startMs) / 1_000;
    // Stopping the server checkpoints SQLite's WAL, so that only permanent data is counted.
    await timedStart(large.cluster);
    const bytes = diskBytes(join(large.cluster.server(SERVER).folder, 'data', 'books'));
    const grown = () => measure(large, seconds);
    const quiet = { ...options, progress: () => {} };
    const empty = () => onFilled(quiet, EMPTY_TRANSFERS, (small) => measure(small, seconds));
    const rounds = await (otherMain === null
      ? inRounds(options, { empty, grown })
      : onFilled(
          { ...options, command: [process.execPath, otherMain, 'server'] },
          transfers,
          (other) =>
            inRounds(
              { ...options, alternates: true },
              { other: () => measure(other, seconds), grown },
            ),
        ));
    const against = 'other' in rounds ? rounds.other : rounds.empty;
    return {
      transfers,
      fill_seconds: Math.round(fillSeconds),
      books_bytes_per_transfer: Math.round(bytes / transfers),
      [otherMain === null ? 'empty' : 'other']: medians(against),
      grown: medians(rounds.grown),
      rate_ratios: rounds.grown
        .map((each, i) => round(each.transfers_per_second / against[i]!.transfers_per_second))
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
    { zones: 1, metrics: true, overrides: { audit: NO_TIMED_SEALS } },
    async (cluster, clients) => {
      const bareMib = residentMib(cluster.server(SERVER).pid!);
      options.progress(`opening ${options.accounts} accounts`);
      const load = await openLoad(clients, options);
      options.progress(`booking ${transfers} transfers`);
      const samples = await fill(options, load, transfers);
      await cluster.seal(SETTLE_MS_MAX);
      return work({
        cluster,
        client: clients[0]!,
        views: new ServerViews(cluster),
        load,
        bareMib,
        samples,
      });
    },
  );
  rmSync(dataDir, { recursive: true, force: true });
  return result;
}

/** Books `transfers` transfers, and returns about 1,000 of them, spread evenly over the history. */
async function fill(options: GrowthOptions, load: Load, transfers: number): Promise<NewTransfer[]> {
  const samples: NewTransfer[] = [];
  for (let done = 0; done < transfers; done += FILL_STEP_TRANSFERS) {
    options.signal.throwIfAborted();
    options.onWait?.(`booked ${done} of ${transfers} transfers`);
    const count = Math.min(FILL_STEP_TRANSFERS, transfers - done);
    const length = Math.ceil((DUPLICATES * count) / transfers);
    const some = Array.from({ length }, () => drawTransfer(load));
    assertOk(await load.clients[0]!.createTransfers(some));
    samples.push(...some);
    await loadCount(load, count - length);
  }
  return samples;
}

/**
 * Takes one round of measurements. Restarts the server first, so that no transfer is cached in
 * memory and reads go to the books.
 */
async function measure(filled: Filled, seconds: number): Promise<GrowthMetrics> {
  const { cluster, views, load } = filled;
  const startMs = await timedStart(cluster);
  const mib = residentMib(cluster.server(SERVER).pid!) - filled.bareMib;
  const statementMs = await timedStatement(filled);
  const lookupMs = await timedLookup(filled);
  const duplicateMs = await timedDuplicate(filled);
  await loadFully(load, WARM_UP_SECONDS);
  await cluster.seal(SETTLE_MS_MAX);
  const cpuBefore = serversCpuSeconds(cluster);
  const { answered, perSecond } = await loadFully(load, seconds);
  const { cpuSeconds } = await settleAndSeal(cluster, views, seconds);
  return {
    transfers_per_second: perSecond,
    cpu_us_per_transfer: ((cpuSeconds - cpuBefore) * 1e6) / answered,
    duplicate_us: duplicateMs * 1_000,
    statement_ms: statementMs,
    lookup_ms: lookupMs,
    memory_bytes_per_account: (mib * 2 ** 20) / load.payments.customers,
    start_ms: startMs,
  };
}

async function timedStart(cluster: LocalCluster): Promise<number> {
  await cluster.server(SERVER).end();
  return (await timed(() => cluster.restart(SERVER))).ms;
}

function timedStatement({ client, samples }: Filled): Promise<number> {
  const query = { balances: true, reversed: true, limit: STATEMENT_ROWS };
  return timedReads(samples, async ({ debitAccountId }) => {
    const rows = await Array.fromAsync(client.statement(debitAccountId!, query));
    if (rows.length === 0) throw new Error(`the statement of account ${debitAccountId} is empty`);
  });
}

function timedLookup({ client, samples }: Filled): Promise<number> {
  return timedReads(samples, async ({ id, userData64 }) => {
    const rows = await Array.fromAsync(client.queryTransfers({ userData64: userData64! }));
    if (!rows.some((row) => row.id === id)) throw new Error(`transfer ${id} was not found`);
  });
}

/**
 * Returns the median time in ms of `read` over transfers of all ages. The median hides the first
 * call's reconnect.
 */
async function timedReads(
  samples: readonly NewTransfer[],
  read: (sample: NewTransfer) => Promise<void>,
): Promise<number> {
  const timesMs: number[] = [];
  for (let i = 0; i < READS; i += 1) {
    const sample = samples[Math.floor((i * samples.length) / READS)]!;
    timesMs.push((await timed(() => read(sample))).ms);
  }
  return median(timesMs);
}

async function timedDuplicate({ client, samples }: Filled): Promise<number> {
  const { result, ms } = await timed(() => client.createTransfers(samples));
  const missed = result.find(({ status }) => status !== 'exists');
  if (missed !== undefined) throw new Error(`a duplicate was answered with ${missed.status}`);
  return ms / samples.length;
}

function medians(rounds: readonly GrowthMetrics[]): GrowthMetrics {
  const of = (figure: keyof GrowthMetrics): number => median(rounds.map((one) => one[figure]));
  return {
    transfers_per_second: Math.round(of('transfers_per_second')),
    cpu_us_per_transfer: round(of('cpu_us_per_transfer')),
    duplicate_us: round(of('duplicate_us')),
    statement_ms: round(of('statement_ms')),
    lookup_ms: round(of('lookup_ms')),
    memory_bytes_per_account: Math.round(of('memory_bytes_per_account')),
    start_ms: Math.round(of('start_ms')),
  };
}
