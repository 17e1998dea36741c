import type { Command } from 'commander';
import { benchExport, type ExportBenchReport } from '../../bench/export.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import { type FolderFlags, type LoadFlags, loadOf, runBench, withFolder } from './run-bench.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly transfers: string;
}

export function register(bench: Command): void {
  withFolder(
    bench
      .command('export')
      .description('how long it takes to export books with their proofs, and to check them')
      .option('--transfers <n>', 'in the books', '1000000')
      .option('--units <n>', 'shards of the books', '4')
      .option('--accounts <n>', 'how many accounts share them; one more pays each once', '10000'),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    transfers: parseWhole('--transfers', flags.transfers, 100_000_000, 1),
    ...loadOf(flags),
    evenkeel: SERVER_COMMAND.slice(0, -1),
  };
  await runBench(flags, signal, (common) => benchExport({ ...options, ...common }), describe);
}

function describe(report: ExportBenchReport): string {
  const { transfers, accounts, verify, statement_verify: statement } = report;
  const of = ({ seconds, mib_max }: typeof verify) => `${seconds} s, ${mib_max} MiB`;
  return [
    `${transfers} transfers exported in ${of(report.export)} (its server took ${report.server_mib_more} MiB more), ${report.bundle_mb} MB`,
    `  verified in ${of(verify)}`,
    `  a statement with ${accounts} counterparts: exported in ${of(report.statement_export)}, verified in ${of(statement)}`,
  ].join('\n');
}
