import type { Command } from 'commander';
import { type AuditBenchReport, benchAudit } from '../../bench/audit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import type { Progress } from '../../tools/terminal/progress.ts';
import { printReport } from './run-bench.ts';

interface Flags {
  readonly accounts: string;
  readonly rounds: string;
  readonly json?: true;
}

export function register(bench: Command): void {
  bench
    .command('audit')
    .description('how fast the audit log hashes and books what a unit has committed, on one core')
    .option('--accounts <n>', 'accounts that the transfers are spread over evenly', '100000')
    .option('--rounds <n>', 'measurements of 32,768 transfers; the median counts', '21')
    .option('--json', 'one JSON line on stdout')
    .action((flags: Flags) => run(flags));
}

async function run(flags: Flags): Promise<void> {
  const options = {
    accounts: parseWhole('--accounts', flags.accounts, 50_000_000, 100),
    rounds: parseWhole('--rounds', flags.rounds, 10_000, 1),
  };
  const onOneCore = (progress: Progress) =>
    benchAudit({ ...options, progress: (text) => progress.step(text) });
  await printReport(flags, onOneCore, describe);
}

function describe(report: AuditBenchReport): string {
  return [
    `${report.events_per_second.toLocaleString('en-US')} events/s hashed and booked`,
    `  ${report.full_seal_ms} ms a seal when all accounts have changed, ${report.small_seal_ms} ms after 1,000 transfers`,
    `  ${report.bytes_per_account} bytes of memory an account; ${report.longest_pause_ms} ms the longest pause while they grew`,
  ].join('\n');
}
