import type { Command } from 'commander';
import { benchFeed, type FeedBenchReport } from '../../bench/feed/run.ts';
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
  readonly rounds: string;
  readonly seconds: string;
  readonly rate: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('feed')
        .description("the feed's speed, lag and CPU, and what a stalled target costs the ledger")
        .argument('<target...>', "as for 'feed', with its flags after --; the events stay in it")
        .option('--rounds <n>', 'of the ledger alone, and beside a stalled target', '4')
        .option('--seconds <n>', 'of each half of a round, and of the feed under each load', '10')
        .option('--rate <n>', 'transfers a second that the feed follows first', '10000'),
    ),
  ).action((target: string[], flags: Flags) =>
    interruptible((signal) => run(target, flags, signal)),
  );
}

async function run(target: readonly string[], flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    target,
    rounds: parseWhole('--rounds', flags.rounds, 100, 1),
    seconds: parseWhole('--seconds', flags.seconds, 100, 1),
    rate: parseWhole('--rate', flags.rate, 1_000_000, 1_000),
    ...loadOf(flags, 256),
    evenkeel: SERVER_COMMAND.slice(0, -1),
  };
  await runBench(flags, signal, (common) => benchFeed({ ...options, ...common }), describe);
}

function describe(report: FeedBenchReport): string {
  const { catching_up: catching, following } = report;
  const rounds = (of: FeedBenchReport['alone']) =>
    of
      .map((one) => `${one.transfers_per_second} (${one.servers_cpu_seconds_per_million})`)
      .join(', ');
  return [
    `catching up: ${catching.events} events, ${catching.events_per_second} a second, in at most ${catching.feed_resident_mib_max} MiB`,
    `  CPU seconds a million events: ${catching.feed_cpu_seconds_per_million} of the feed, ${catching.servers_cpu_seconds_per_million} of the servers`,
    ...[following.at_rate, following.at_full_speed].map(
      (one) =>
        `following ${one.transfers_per_second} transfers a second: ${one.events_per_second} events a second, lag at most ${one.lag_seconds_max} s, ${one.lag_seconds_at_end} s at the end`,
    ),
    "transfers a second by round, and the servers' CPU seconds a million",
    `  alone: ${rounds(report.alone)}`,
    `  beside a stalled target: ${rounds(report.beside_stalled_target)}`,
    `the target keeps these events under the name ${report.feed_name}`,
  ].join('\n');
}
