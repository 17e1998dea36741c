import type { Command } from 'commander';
import { benchDisbursements, type DisbursementReport } from '../../bench/disbursements.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type FolderFlags, runBench, withFolder } from './run-bench.ts';

interface Flags extends FolderFlags {
  readonly rate: string;
  readonly seconds: string;
  readonly units: string;
}

export function register(bench: Command): void {
  withFolder(
    bench
      .command('disbursements')
      .description(
        'loans paid out as chains over three units while a zone is killed: how long they take, and that none is half booked',
      )
      .option('--rate <n>', 'loans a second', '500')
      .option('--seconds <n>', 'how long; the zone is lost after a third of it', '30')
      .option('--units <n>', 'shards of the books, at least 3', '4'),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    perSecond: parseWhole('--rate', flags.rate, 100_000, 1),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 3),
    units: parseWhole('--units', flags.units, 64, 3),
  };
  const report = await runBench(
    flags,
    signal,
    (common) => benchDisbursements({ ...options, ...common }),
    describe,
  );
  const isWhole = report.partial + report.acknowledged_lost + report.wrong.length === 0;
  if (!isWhole) process.exitCode = EXIT_FAILED;
}

function describe(report: DisbursementReport): string {
  const { p50, p99, p999 } = report.latency_ms;
  return [
    `${report.disbursed} loans paid out at ${report.per_second} a second, ${report.lost_zone} was lost meanwhile`,
    `  ${report.partial} half booked, ${report.acknowledged_lost} acknowledged and lost`,
    `  latency: p50 ${p50} ms, p99 ${p99} ms, p99.9 ${p999} ms`,
    ...report.wrong.map((line) => `  ${line}`),
  ].join('\n');
}
