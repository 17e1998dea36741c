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
   * How many accounts share the transfers. One more account has a posting with each, and its
   * statement is measured too.
   */
  readonly accounts: number;
  /** This command runs `evenkeel`. */
  readonly evenkeel: readonly string[];
}

/** The `--json` line holds exactly this. */
export interface ExportBenchReport {
  readonly transfers: number;
  readonly accounts: number;
  readonly export: StepReport;
  /** How much more memory the server took that gave the export. */
  readonly server_mib_more: number;
  readonly verify: StepReport;
  /** The statement is of the account with a counterpart for each other account. */
  readonly statement_export: StepReport;
  readonly statement_verify: StepReport;
  readonly bundle_mb: number;
}

/** What a process took from its start to its end. */
interface StepReport {
  readonly seconds: number;
  /** The most memory that the process held. */
  readonly mib_max: number;
}

const LOOK_MS = 50;

/** Measures how long it takes to export books, and to check them. */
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
  const asking = (...args: string[]) =>
    run([...evenkeel, 'audit', ...args, '--servers', server!.address], signal);
  const policy = join(dataDir, 'policy.txt');
  const verifying = (bundle: string) =>
    run([process.execPath, join(bundle, 'verify.mjs'), bundle, '--policy', policy], signal);

  progress('waiting until all of them are sealed');
  await asking('prove', 'trial-balance', join(dataDir, 'first'), '--wait', '600');
  const [all, statement] = [join(dataDir, 'all'), join(dataDir, 'statement')];
  progress('exporting all');
  const before = residentMib(server!.pid!);
  const [exported, most] = await withPeakMib([server!.pid!], LOOK_MS, asking('export', all));
  progress('exporting a statement');
  const statementExported = await asking('export', statement, '--account', `${treasuryId}`);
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
  const [{ seconds }, most] = await withPeakMib([pid], LOOK_MS, ended);
  return { seconds, mib_max: Math.round(most) };
}
