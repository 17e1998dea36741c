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
import { assertOk } from './accounts.ts';
import { startTimed } from './command.ts';
import { type OnClusterOptions, onCluster, SETTLE_MS_MAX } from './on-cluster.ts';
import { drawTransfer, loadCount, openLoad } from './runner/load.ts';
import { afterSeconds, sendDuring } from './runner/loops.ts';
import { inRounds } from './runner/rounds.ts';
import { type Latency, latencyOf, round } from './runner/timings.ts';

export interface BackupBenchOptions extends OnClusterOptions {
  /** Number of transfers booked before the first backup. */
  readonly transfers: number;
  readonly accounts: number;
  /** Background load during the backups, in single transfers per second. */
  readonly perSecond: number;
  /**
   * Number of rounds. Each measures the customers' latency for `seconds` without a backup, and then
   * for at least as long while backups run.
   */
  readonly rounds: number;
  readonly seconds: number;
  /** Value for the backup's `--max-rate`. Null uses the default. */
  readonly recordsPerSecondMax: number | null;
  /** Program and leading arguments that run the `evenkeel` command. */
  readonly evenkeel: readonly string[];
}

interface CommandRun {
  readonly seconds: number;
  readonly records: number;
  readonly bytes: number;
}

/** Result of `bench backup`, as `--json` prints it. */
export interface BackupBenchReport {
  readonly ok: boolean;
  /** The last full backup, which copied all books into an empty folder. */
  readonly whole: CommandRun;
  /** The incremental backup that followed the last full one. */
  readonly added: CommandRun;
  readonly alone_ms: Latency;
  readonly beside_backup_ms: Latency;
  /** For each round, the customers' p99 latency during backups divided by their p99 without. */
  readonly p99_ratios: readonly number[];
  readonly restore_seconds: number;
  readonly acknowledged: number;
  readonly acknowledged_lost: number;
  /**
   * Problems found after the restore by the trial balance, the comparison of replicas and
   * `verify-books`.
   */
  readonly wrong: readonly string[];
}

/**
 * Scheduling priority of the backup and restore commands: the lowest. In production they would run
 * on another machine, so here they get only the CPU that the servers leave.
 */
const NICENESS = 19;

/**
 * Takes backups under load that includes cross-unit transfers, deletes all servers, restores, and
 * checks that every transfer acknowledged before the last backup began is there.
 */
export async function benchBackup(options: BackupBenchOptions): Promise<BackupBenchReport> {
  const { dataDir, progress } = options;
  const [original, restored] = [join(dataDir, 'former'), join(dataDir, 'restored')];
  mkdirSync(original);
  const {
    place: backupDir,
    acknowledged,
    ...measured
  } = await onCluster({ ...options, dataDir: original }, { zones: 3 }, (cluster, clients) =>
    backUp(options, cluster, clients),
  );
  rmSync(original, { recursive: true });
  progress('all servers are deleted; restoring');
  const { seconds } = await run(options, ['restore', backupDir, '--into', restored]);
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
  if (!books.replicasEqual) wrong.push("the replicas' books differ");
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
  // Customers use the servers of the two zones in the main city.
  const pay = async (number: number): Promise<void> => {
    const transfer = drawTransfer(load);
    assertOk([await clients[number % 2]!.transfer(transfer)]);
    booked.push(transfer.id);
  };
  const withCustomers = <T>(work: () => Promise<T>) => sendDuring(options.perSecond, pay, work);
  const backupDir = join(options.dataDir, 'backup');
  // The server in the remote zone leads no unit, so an operator would back up from it.
  const flags = ['--servers', cluster.addresses.at(-1)!];
  if (options.recordsPerSecondMax !== null)
    flags.push('--max-rate', `${options.recordsPerSecondMax}`);
  const backup = () => run(options, ['backup', backupDir, ...flags]);
  const wholeBackups = async (): Promise<CommandRun> => {
    for (const isOver = afterSeconds(seconds); ;) {
      await rm(backupDir, { recursive: true, force: true });
      const whole = await backup();
      if (isOver()) return whole;
    }
  };
  const leaveAlone = () => withCustomers(() => sleep(seconds * 1_000, null, { signal }));
  progress('warming up');
  await leaveAlone();
  const rounds = await inRounds(options, {
    alone: leaveAlone,
    beside: () => withCustomers(wholeBackups),
  });
  await leaveAlone();
  const acknowledged = [...booked];
  const [added] = await withCustomers(backup);
  const alone = rounds.alone.map(([, { tookMs }]) => tookMs);
  const beside = rounds.beside.map(([, { tookMs }]) => tookMs);
  return {
    place: backupDir,
    acknowledged,
    whole: rounds.beside.at(-1)![0],
    added,
    alone_ms: latencyOf(alone.flat()),
    beside_backup_ms: latencyOf(beside.flat()),
    p99_ratios: alone.map((own, i) => round(latencyOf(beside[i]!).p99 / latencyOf(own).p99)),
  };
}

async function run({ evenkeel, signal }: BackupBenchOptions, args: string[]): Promise<CommandRun> {
  const { pid, ended } = startTimed([...evenkeel, ...args, '--json'], signal);
  setPriority(pid, NICENESS);
  const { stdout, seconds } = await ended;
  const { records, bytes } = JSON.parse(stdout) as CommandRun;
  return { seconds, records, bytes };
}
