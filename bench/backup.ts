import { execFile } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { EvenkeelClient } from '../client/index.ts';
import { verifyFiles } from '../live/checks/books-files.ts';
import { checkBooks } from '../live/checks/check-books.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { BenchAccounts } from './accounts.ts';
import { type Latency, latencyOf } from './latency.ts';
import { loadCount } from './load.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { openLoop } from './open-loop.ts';

export interface BackupBenchOptions extends OnClusterOptions {
  /** The books have so many transfers before the first backup. */
  readonly transfers: number;
  readonly accounts: number;
  /** Customers book so many single transfers a second throughout. */
  readonly perSecond: number;
  /** In each round customers are alone for `seconds`, and then beside backups for as long. */
  readonly rounds: number;
  readonly seconds: number;
  /** This goes to the backup's `--max-rate`, unless it is null. */
  readonly recordsPerSecondMax: number | null;
  /** This command runs `evenkeel`. */
  readonly evenkeel: readonly string[];
}

interface Run {
  readonly seconds: number;
  readonly records: number;
  readonly bytes: number;
}

/** The `--json` line holds exactly this. */
export interface BackupBenchReport {
  readonly ok: boolean;
  /** Each round copies all books to a new place. The last run adds to the last of these. */
  readonly whole: Run;
  readonly added: Run;
  readonly alone_ms: Latency;
  readonly beside_backup_ms: Latency;
  /** Each round has its p99 beside backups, divided by that alone. */
  readonly p99_ratios: readonly number[];
  readonly restore_seconds: number;
  readonly acknowledged: number;
  readonly acknowledged_lost: number;
  /** This is what the trial balance, the comparison of the copies and `verify-books` object to. */
  readonly wrong: readonly string[];
}

const BATCH = 8_190;
const CROSSINGS = 0.3;
const SETTLE_MS_MAX = 120_000;
/** The command would run on another machine. Here it takes only what the servers leave. */
const NICENESS = 19;

/**
 * Backs up under load with money between units, deletes all servers, restores, and looks for what
 * was acknowledged before the last backup began.
 */
export async function benchBackup(options: BackupBenchOptions): Promise<BackupBenchReport> {
  const { dataDir, progress } = options;
  const [former, restored] = [join(dataDir, 'former'), join(dataDir, 'restored')];
  mkdirSync(former);
  const { place, acknowledged, ...measured } = await onCluster(
    { ...options, dataDir: former },
    { zones: 3 },
    (cluster, clients) => backUp(options, cluster, clients),
  );
  rmSync(former, { recursive: true });
  progress('all servers are deleted; restoring');
  const { seconds } = await run(options, ['restore', place, '--into', restored]);
  const { cluster, wrong } = await onCluster(
    { ...options, dataDir: restored },
    { zones: 3 },
    async (cluster, [client]) => {
      await until('all crossings to end', SETTLE_MS_MAX, async () =>
        (await client!.topology()).units.every(({ openCrossings }) => openCrossings === 0),
      );
      return { cluster, wrong: [...(await client!.trialBalance()).wrong] };
    },
  );
  progress('checking the books');
  const books = checkBooks(cluster, acknowledged);
  if (!books.copiesEqual) wrong.push('the copies of the books differ');
  if (!books.debitsEqualCredits) wrong.push('debits are not credits');
  if (books.duplicates > 0) wrong.push(`${books.duplicates} transfers are there twice`);
  wrong.push(...verifyFiles(cluster));
  return {
    ok: wrong.length === 0 && books.acknowledgedLost === 0,
    ...measured,
    restore_seconds: seconds,
    acknowledged: acknowledged.length,
    acknowledged_lost: books.acknowledgedLost,
    wrong,
  };
}

async function backUp(
  options: BackupBenchOptions,
  cluster: LocalCluster,
  clients: readonly EvenkeelClient[],
) {
  const { progress, transfers, rounds, dataDir } = options;
  progress(`${transfers} transfers`);
  const accounts = await BenchAccounts.create(clients[0]!, options.accounts);
  await loadCount({ clients, accounts, batch: BATCH, crossings: CROSSINGS, seconds: 0 }, transfers);
  await cluster.seal(SETTLE_MS_MAX);
  const customers = new Customers(options, clients.slice(0, 2), accounts);
  const place = join(dataDir, 'backup');
  // The far zone leads nothing, so an operator would ask its server.
  const flags = ['--servers', cluster.addresses.at(-1)!];
  if (options.recordsPerSecondMax !== null)
    flags.push('--max-rate', `${options.recordsPerSecondMax}`);
  const backup = () => run(options, ['backup', place, ...flags]);
  const pause = () => sleep(options.seconds * 1_000, null, { signal: options.signal });
  progress('warming up');
  await customers.during(pause);
  const [alone, beside]: [number[][], number[][]] = [[], []];
  let whole!: Run;
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`);
    alone.push(await customers.during(pause));
    beside.push(
      await customers.during(async () => {
        const untilMs = performance.now() + options.seconds * 1_000;
        do {
          await rm(place, { recursive: true, force: true });
          whole = await backup();
        } while (performance.now() < untilMs);
      }),
    );
  }
  await customers.during(pause);
  const acknowledged = [...customers.acknowledged];
  let added!: Run;
  await customers.during(async () => {
    added = await backup();
  });
  const all = (runs: number[][]) => latencyOf(runs.flat().sort((a, b) => a - b));
  const ratio = (i: number) => latencyOf(beside[i]!).p99 / latencyOf(alone[i]!).p99;
  return {
    ...{ place, acknowledged, whole, added },
    alone_ms: all(alone),
    beside_backup_ms: all(beside),
    p99_ratios: alone.map((_, i) => Math.round(ratio(i) * 100) / 100),
  };
}

class Customers {
  readonly acknowledged: bigint[] = [];
  readonly #perSecond: number;
  readonly #clients: readonly EvenkeelClient[];
  readonly #accounts: BenchAccounts;

  constructor(
    { perSecond }: BackupBenchOptions,
    clients: readonly EvenkeelClient[],
    accounts: BenchAccounts,
  ) {
    this.#perSecond = perSecond;
    this.#clients = clients;
    this.#accounts = accounts;
  }

  /** Books for as long as `work` takes, and gives the latencies in ascending order, ms. */
  async during(work: () => Promise<unknown>): Promise<number[]> {
    const over = new AbortController();
    const answers: Promise<number>[] = [];
    const load = openLoop(
      this.#perSecond,
      { count: Infinity, signal: over.signal },
      (number, dueMs) => {
        const answer = this.#book(number).then(() => performance.now() - dueMs);
        answer.catch(() => over.abort()); // The wait for all answers throws the error.
        answers.push(answer);
      },
    );
    await Promise.all([work().finally(() => over.abort()), load]);
    return (await Promise.all(answers)).sort((a, b) => a - b);
  }

  async #book(number: number): Promise<void> {
    const transfer = this.#accounts.transfer(CROSSINGS);
    const { ok, status } = await this.#clients[number % this.#clients.length]!.transfer(transfer);
    if (!ok) throw new Error(`a transfer was refused: ${status}`);
    this.acknowledged.push(transfer.id);
  }
}

async function run(
  { evenkeel, signal }: BackupBenchOptions,
  args: readonly string[],
): Promise<Run> {
  const [command, ...before] = evenkeel;
  const startMs = performance.now();
  const running = promisify(execFile)(command!, [...before, ...args, '--json'], { signal });
  setPriority(running.child.pid!, NICENESS);
  const { records, bytes } = JSON.parse((await running).stdout) as Run;
  return { seconds: Math.round((performance.now() - startMs) / 10) / 100, records, bytes };
}
