import type { Command } from 'commander';
import { benchShares, type Comparison, type SharesReport } from '../../bench/shares.ts';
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
  readonly batch: string;
  readonly rate?: string;
  readonly rounds: string;
  readonly seconds: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('shares')
        .description("a small client's latency alone, and beside one with 24 requests in flight")
        .option('--batch <n>', 'transfers a request of the greedy client', '8190')
        .option('--rate <n>', "transfers a second that the greedy client's grant allows")
        .option('--rounds <n>', 'how often both are measured in turn', '3')
        .option('--seconds <n>', 'how long each measurement takes', '10'),
    ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    batch: parseWhole('--batch', flags.batch, 8_190, 1),
    rate: flags.rate === undefined ? 0 : parseWhole('--rate', flags.rate, 10_000_000, 100),
    rounds: parseWhole('--rounds', flags.rounds, 100, 1),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 1),
    ...loadOf(flags),
  };
  await runBench(flags, signal, (common) => benchShares({ ...options, ...common }), describe);
}

function describe(report: SharesReport): string {
  const { lookups, transfers } = report;
  const perSecond = (rate: number) => `${rate.toLocaleString('en-US')}/s`;
  return table([
    ...rowsOf('look-ups', lookups),
    ...rowsOf('transfers', transfers),
    ['failures of the small client', `${lookups.failures + transfers.failures}`],
    ['the greedy client alone', perSecond(report.greedy_alone_per_second)],
    ['  beside the small one', perSecond(report.greedy_beside_per_second)],
  ]);
}

function rowsOf(kind: string, seen: Comparison): [string, string][] {
  const { alone_ms: alone, beside_ms: beside } = seen;
  const times = `${seen.p50_times} and ${seen.p99_times} times`;
  return [
    [`small ${kind} alone`, `p50 ${alone.p50} ms, p99 ${alone.p99} ms`],
    ['  beside the greedy client', `p50 ${beside.p50} ms, p99 ${beside.p99} ms: ${times}`],
  ];
}
