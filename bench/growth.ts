import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { EvenkeelClient, NewTransfer } from '../client/index.ts';
import { Views } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { median } from '../sim/report/quantile.ts';
import { refuseNone } from './accounts.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { drawTransfer, type Load, loadCount, loadFully, openLoad } from './runner/load.ts';
import { round, timed } from './runner/timings.ts';
import { inTurns } from './runner/turns.ts';
import { NO_TIMED_SEALS, settleAndSeal } from './settle.ts';
import { diskBytes, residentMib, serversCpuSeconds } from './usage.ts';

export interface GrowthOptions extends OnClusterOptions {
  /** The grown books hold this many transfers before they are measured. */
  readonly transfers: number;
  readonly accounts: number;
  /** The `cmd/main.ts` of another checkout, whose grown books take the place of the empty ones. */
  readonly otherMain: string | null;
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
  /** The time to find a transfer by its `userData64`. */
  readonly lookup_ms: number;
  /** The server's resident memory after a start, beyond that of its first start without books. */
  readonly memory_bytes_per_account: number;
  /** The time from the start of the server's process until it is ready, after an orderly stop. */
  readonly start_ms: number;
}

/** The `--json` line holds exactly this. Figures are medians over the turns. */
export interface GrowthReport {
  readonly transfers: number;
  readonly fill_seconds: number;
  /** The accounts and their deposits count here too. */
  readonly books_bytes_per_transfer: number;
  /** There is `other` with another checkout, and else `empty`. */
  readonly empty?: GrowthFigures;
  readonly other?: GrowthFigures;
  readonly grown: GrowthFigures;
  /** Each turn's rate with grown books, divided by that with empty or the other ones, in ascending order. */
  readonly rate_ratios: readonly number[];
}

/** Books count as empty with so many transfers: duplicates and statements need some. */
export const EMPTY_TRANSFERS = 100_000;
export const STATEMENT_ROWS = 10;
const SERVER = 1;
const FILL_STEP_TRANSFERS = 250_000;
const DUPLICATES = 1_000;
const READS = 100;
const WARM_UP_SECONDS = 2;

/** A server whose books are filled. */
interface Filled {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
  readonly views: Views;
  readonly load: Load;
  /** The server had this much memory before it had any account. */
  readonly bareMib: number;
  /** These were booked at even steps while the books grew. */
  readonly samples: readonly NewTransfer[];
}

/**
 * Fills the books of one server through its API. Then that server takes turns with new ones, or
 * with that of another checkout, so that what else the machine does slows both alike.
 */
export function benchGrowth(options: GrowthOptions): Promise<GrowthReport> {
  const { transfers, seconds, otherMain } = options;
  const startMs = performance.now();
  return onFilled(options, transfers, async (large) => {
    const fillSeconds = (performance.now() - startMs) / 1_000;
    // A server that stops takes the WAL of its books in, so that only what stays is counted.
    await timedStart(large.cluster);
    const bytes = diskBytes(join(large.cluster.server(SERVER).folder, 'data', 'books'));
    const grown = () => measure(large, seconds);
    const quiet = { ...options, progress: () => {} };
    const empty = () => onFilled(quiet, EMPTY_TRANSFERS, (small) => measure(small, seconds));
    const turns = await (otherMain === null
      ? inTurns(options, { empty, grown })
      : onFilled(
          { ...options, command: [process.execPath, otherMain, 'server'] },
          transfers,
          (other) =>
            inTurns(
              { ...options, alternates: true },
              { other: () => measure(other, seconds), grown },
            ),
        ));
    const against = 'other' in turns ? turns.other : turns.empty;
    return {
      transfers,
      fill_seconds: Math.round(fillSeconds),
      books_bytes_per_transfer: Math.round(bytes / transfers),
      [otherMain === null ? 'empty' : 'other']: medians(against),
      grown: medians(turns.grown),
      rate_ratios: turns.grown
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
        views: new Views(cluster),
        load,
        bareMib,
        samples,
      });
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
    const some = Array.from({ length }, () => drawTransfer(load));
    refuseNone(await load.clients[0]!.createTransfers(some));
    samples.push(...some);
    await loadCount(load, count - length);
  }
  return samples;
}

/** The start comes first, so that the server has no transfer in memory and must read its books. */
async function measure(filled: Filled, seconds: number): Promise<GrowthFigures> {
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

/** Reads transfers of all ages. The median leaves out that the first call has to connect again. */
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

function medians(turns: readonly GrowthFigures[]): GrowthFigures {
  const of = (figure: keyof GrowthFigures): number => median(turns.map((turn) => turn[figure]));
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
