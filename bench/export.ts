import { join } from 'node:path';
import type { EvenkeelClient } from '../client/index.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { startTimed } from './command.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { loadCount, openLoad } from './runner/load.ts';
import { diskBytes, residentMib, withPeakMib } from './usage.ts';

export interface ExportBenchOptions extends OnClusterOptions {
  readonly transfers: number;
  /**
   * Number of customer accounts. A funding account pays a deposit to each customer in its unit, and
   * the export of its statement is measured too.
   */
  readonly accounts: number;
  /** Program and leading arguments that run the `evenkeel` command. */
  readonly evenkeel: readonly string[];
}

/** Result of `bench export`, as `--json` prints it. */
export interface ExportBenchReport {
  readonly transfers: number;
  readonly accounts: number;
  readonly export: StepReport;
  /** Peak growth of the exporting server's resident memory during the full export, in MiB. */
  readonly server_mib_more: number;
  readonly verify: StepReport;
  /**
   * Cost of exporting the statement of a funding account, which has a transfer with every customer
   * in its unit.
   */
  readonly statement_export: StepReport;
  readonly statement_verify: StepReport;
  readonly bundle_mb: number;
}

/** Wall-clock time and peak memory of one child process. */
interface StepReport {
  readonly seconds: number;
  /** Peak resident memory of the process, in MiB. */
  readonly mib_max: number;
}

const POLL_MS = 50;

/**
 * Measures the time and memory that it takes to export audit bundles and to verify them offline.
 */
export function benchExport(options: ExportBenchOptions): Promise<ExportBenchReport> {
  return onCluster(options, { zones: 3 }, (cluster, clients) => measure(options, cluster, clients));
}

async function measure(
  options: ExportBenchOptions,
  cluster: LocalCluster,
  clients: readonly EvenkeelClient[],
): Promise<ExportBenchReport> {
  const { progress, transfers, dataDir, evenkeel, signal } = options;
  progress(`${transfers} transfers`);
  const load = await openLoad(clients, options);
  await loadCount(load, transfers);
  const [treasuryId] = load.payments.treasuryIds;
  const [server] = cluster.servers;
  const audit = (...args: string[]) =>
    run([...evenkeel, 'audit', ...args, '--servers', server!.address], signal);
  const policy = join(dataDir, 'policy.txt');
  const verifying = (bundle: string) =>
    run([process.execPath, join(bundle, 'verify.mjs'), bundle, '--policy', policy], signal);

  progress('waiting until all of them are sealed');
  await audit('prove', 'trial-balance', join(dataDir, 'first'), '--wait', '600');
  const [all, statement] = [join(dataDir, 'all'), join(dataDir, 'statement')];
  progress('exporting all');
  const before = residentMib(server!.pid!);
  const [exported, most] = await withPeakMib([server!.pid!], POLL_MS, audit('export', all));
  progress('exporting a statement');
  const statementExported = await audit('export', statement, '--account', `${treasuryId}`);
  progress('verifying');
  return {
    transfers,
    accounts: options.accounts,
    export: exported,
    server_mib_more: Math.round(Math.max(0, most - before)),
    verify: await verifying(all),
    statement_export: statementExported,
    statement_verify: await verifying(statement),
    bundle_mb: Math.round(diskBytes(all) / 1e6),
  };
}

async function run(words: readonly string[], signal: AbortSignal): Promise<StepReport> {
  const { pid, ended } = startTimed(words, signal);
  const [{ seconds }, most] = await withPeakMib([pid], POLL_MS, ended);
  return { seconds, mib_max: Math.round(most) };
}
