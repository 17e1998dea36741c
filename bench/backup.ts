import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient } from '../client/index.ts';
import { verifyFiles } from '../live/checks/books-files.ts';
import { checkBooks } from '../live/checks/check-books.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { refuseNone } from './accounts.ts';
import { startTimed } from './command.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { drawTransfer, loadCount, openLoad } from './runner/load.ts';
import { afterSeconds, sendDuring } from './runner/loops.ts';
import { type Latency, latencyOf, round } from './runner/timings.ts';
import { inTurns } from './runner/turns.ts';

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
  if (!books.copiesEqual) wrong.push("the replicas' books differ");
  if (!books.debitsEqualCredits) wrong.push('debits do not equal credits');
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
  const { progress, transfers, seconds, signal } = options;
  progress(`${transfers} transfers`);
  const load = await openLoad(clients, { accounts: options.accounts });
  await loadCount(load, transfers);
  await cluster.seal(SETTLE_MS_MAX);
  const booked: bigint[] = [];
  // The customers are in the two zones of the city.
  const pay = async (number: number): Promise<void> => {
    const transfer = drawTransfer(load);
    refuseNone([await clients[number % 2]!.transfer(transfer)]);
    booked.push(transfer.id);
  };
  const withCustomers = <T>(work: () => Promise<T>) => sendDuring(options.perSecond, pay, work);
  const place = join(options.dataDir, 'backup');
  // The far zone leads nothing, so an operator would ask its server.
  const flags = ['--servers', cluster.addresses.at(-1)!];
  if (options.recordsPerSecondMax !== null)
    flags.push('--max-rate', `${options.recordsPerSecondMax}`);
  const backup = () => run(options, ['backup', place, ...flags]);
  const wholeBackups = async (): Promise<Run> => {
    for (const isOver = afterSeconds(seconds); ; ) {
      await rm(place, { recursive: true, force: true });
      const whole = await backup();
      if (isOver()) return whole;
    }
  };
  const leaveAlone = () => withCustomers(() => sleep(seconds * 1_000, null, { signal }));
  progress('warming up');
  await leaveAlone();
  const turns = await inTurns(options, {
    alone: leaveAlone,
    beside: () => withCustomers(wholeBackups),
  });
  await leaveAlone();
  const acknowledged = [...booked];
  const [added] = await withCustomers(backup);
  const alone = turns.alone.map(([, { tookMs }]) => tookMs);
  const beside = turns.beside.map(([, { tookMs }]) => tookMs);
  return {
    place,
    acknowledged,
    whole: turns.beside.at(-1)![0],
    added,
    alone_ms: latencyOf(alone.flat()),
    beside_backup_ms: latencyOf(beside.flat()),
    p99_ratios: alone.map((own, i) => round(latencyOf(beside[i]!).p99 / latencyOf(own).p99)),
  };
}

async function run({ evenkeel, signal }: BackupBenchOptions, args: string[]): Promise<Run> {
  const { pid, ended } = startTimed([...evenkeel, ...args, '--json'], signal);
  setPriority(pid, NICENESS);
  const { stdout, seconds } = await ended;
  const { records, bytes } = JSON.parse(stdout) as Run;
  return { seconds, records, bytes };
}
