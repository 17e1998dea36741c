import type { Command } from 'commander';
import { benchCatchUp, type CatchUpReport } from '../../bench/catch-up.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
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
  readonly keepMib: string;
  readonly rate: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('catch-up')
        .description('how long a server that comes back needs to have what was booked without it')
        .option('--transfers <n>', 'booked while it is down', '1000000')
        .option(
          '--keep-mib <n>',
          'of the log that the others keep; 1 = it has to copy the books',
          '1024',
        )
        .option('--rate <n>', 'transfers a second meanwhile', '2000'),
    ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    transfers: parseWhole('--transfers', flags.transfers, 100_000_000, 1),
    logKeepMib: parseWhole('--keep-mib', flags.keepMib, 1_048_576, 1),
    perSecond: parseWhole('--rate', flags.rate, 100_000, 1),
    ...loadOf(flags),
  };
  await runBench(flags, signal, (common) => benchCatchUp({ ...options, ...common }), describe);
}

function describe(report: CatchUpReport): string {
  const { transfers, units, seconds, latency_ms: latency } = report;
  const way =
    report.copied_units === 0
      ? 'from the log'
      : `${report.copied_units} of ${units} units by their books`;
  return [
    `${transfers} transfers caught up in ${seconds} s, ${way}`,
    `meanwhile ${report.load_per_second} transfers a second: p50 ${latency.p50} ms, p99 ${latency.p99} ms`,
  ].join('\n');
}
