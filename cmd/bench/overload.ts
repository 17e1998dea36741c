import type { Command } from 'commander';
import { benchOverload, type OverloadReport } from '../../bench/overload/run.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly times: string;
  readonly clients: string;
  readonly seconds: string;
  readonly cores?: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('overload')
        .description(
          'what is left of the highest rate when much more is asked for, and of a small client beside it',
        )
        .option('--times <n>', 'how many times the highest rate is asked for', '3')
        .option('--clients <n>', 'large clients that ask for it', '24')
        .option('--seconds <n>', 'how long', '60')
        .option(
          '--cores <n>',
          'processors that all servers have together, such as 0.4; needs root',
        ),
    ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    times: parseWhole('--times', flags.times, 100, 1),
    clients: parseWhole('--clients', flags.clients, 1_000, 2),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 1),
    cores: flags.cores === undefined ? null : parseCores(flags.cores),
    ...loadOf(flags),
  };
  await runBench(flags, signal, (common) => benchOverload({ ...options, ...common }), describe);
}

function parseCores(text: string): number {
  const cores = Number(text);
  if (cores >= 0.05 && cores <= 1_024) return cores;
  throw new MisuseError(`--cores takes a number from 0.05 to 1024, got '${text}'`);
}

function describe(report: OverloadReport): string {
  const { small_client: small, normal_after_seconds: normal } = report;
  const ms = ({ p50, p99 }: { p50: number; p99: number }) => `p50 ${p50} ms, p99 ${p99} ms`;
  const failures = (all: Readonly<Record<string, number>>) =>
    Object.entries(all)
      .map(([code, count]) => `${count} ${code}`)
      .join(', ') || 'none';
  const perSecond = (rate: number) => `${rate.toLocaleString('en-US')}/s`;
  return table([
    ['highest rate', perSecond(report.peak_per_second)],
    ['asked for', perSecond(report.offered_per_second)],
    [
      'booked meanwhile',
      `${perSecond(report.booked_per_second)}, ${report.share_of_peak} of the highest`,
    ],
    ['times that a transfer was sent', `${report.sent_times}`],
    ['failures of large clients', failures(report.failures)],
    ['a small client before', ms(small.before_ms)],
    ['a small client beside it', ms(small.overload_ms)],
    ['failures of the small client', failures(small.failures)],
    ['normal again after', normal === null ? 'not seen' : `${normal} s`],
    ['leaders moved', `${report.leaders_moved}`],
    ['memory of the largest server', `${report.memory_mib} MiB`],
  ]);
}
