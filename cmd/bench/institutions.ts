import type { Command } from 'commander';
import { benchInstitutions, type InstitutionsReport } from '../../bench/bank/institutions.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type FolderFlags, runBench, withFolder } from './run-bench.ts';

interface Flags extends FolderFlags {
  readonly institutions: string;
}

export function register(bench: Command): void {
  withFolder(
    bench
      .command('institutions')
      .description('many institutions on three zones: opens them, closes a day of one, then of all')
      .option('--institutions <n>', 'how many', '1000'),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const institutions = parseWhole('--institutions', flags.institutions, 4_000, 2);
  const report = await runBench(
    flags,
    signal,
    (common) => benchInstitutions({ ...common, institutions, units: 4 }),
    describe,
  );
  if (!report.ok) process.exitCode = EXIT_FAILED;
}

function describe(report: InstitutionsReport): string {
  const { institutions, loans, open_ms } = report;
  return [
    `${institutions} institutions with ${loans} loans`,
    `one is opened in ${open_ms.median} ms (median), and in ${open_ms.max} ms at most`,
    `one closes a day and does its work in ${report.close_one_seconds} s`,
    `the others close it in ${report.close_all_seconds} s, and do its work in ${report.work_all_seconds} s`,
    `all are checked in ${report.check_all_seconds} s`,
    ...(report.ok
      ? [
          `the first close changed none of the others' ${report.rows_compared} accounts and transfers, they share one cut, and all books add up`,
        ]
      : report.wrong),
  ].join('\n  ');
}
