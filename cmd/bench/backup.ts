import type { Command } from 'commander';
import { type BackupBenchReport, benchBackup } from '../../bench/backup.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly transfers: string;
  readonly rate: string;
  readonly maxRate?: string;
  readonly rounds: string;
  readonly seconds: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('backup')
        .description(
          'what a backup costs customers; then all servers are deleted, restored and checked',
        )
        .option('--transfers <n>', 'in the books at first', '400000')
        .option('--rate <n>', 'transfers a second throughout', '1000')
        .option('--max-rate <n>', "as for 'backup'")
        .option('--rounds <n>', 'of customers alone, and beside backups', '7')
        .option('--seconds <n>', 'of each half of a round, at least', '18'),
    ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    transfers: parseWhole('--transfers', flags.transfers, 10_000_000, 1),
    perSecond: parseWhole('--rate', flags.rate, 100_000, 1),
    recordsPerSecondMax:
      flags.maxRate === undefined
        ? null
        : parseWhole('--max-rate', flags.maxRate, 1_000_000_000, 10_000),
    rounds: parseWhole('--rounds', flags.rounds, 100, 1),
    seconds: parseWhole('--seconds', flags.seconds, 600, 1),
    ...loadOf(flags),
    evenkeel: SERVER_COMMAND.slice(0, -1),
  };
  const { ok } = await runBench(
    flags,
    signal,
    (common) => benchBackup({ ...options, ...common }),
    describe,
  );
  if (!ok) process.exitCode = EXIT_FAILED;
}

function describe(report: BackupBenchReport): string {
  const { whole, added, alone_ms: alone, beside_backup_ms: beside, wrong } = report;
  const of = ({ records, bytes, seconds }: typeof whole) =>
    `${records} records in ${bytes} bytes, ${seconds} s`;
  return [
    `a whole backup: ${of(whole)}; run again: ${of(added)}`,
    `customers alone: p50 ${alone.p50} ms, p99 ${alone.p99} ms; beside backups: p50 ${beside.p50} ms, p99 ${beside.p99} ms`,
    `  p99 beside backups by round: ${report.p99_ratios.join(', ')} times that alone`,
    `restored in ${report.restore_seconds} s: ${report.acknowledged_lost} of ${report.acknowledged} acknowledged transfers lost`,
    wrong.length === 0 ? '  trial balance and verify-books agree' : `  WRONG: ${wrong.join('; ')}`,
  ].join('\n');
}
