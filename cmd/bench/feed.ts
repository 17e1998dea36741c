import type { Command } from 'commander';
import { benchFeed, type FeedBenchReport } from '../../bench/feed/run.ts';
import { LOAD, MANY_UNITS, whole } from './flags.ts';
import { preset } from './preset.ts';

export const feed = preset({
  name: 'feed',
  flags: {
    target: {
      add: (command: Command) =>
        command.argument(
          '<target...>',
          "the feed's target, as for 'feed'; put the feed's flags after --. The benchmark's events stay in the target",
        ),
      read: ({ args }: Command) => args,
    },
    rounds: whole(
      '--rounds',
      'number of rounds; each measures the ledger without a feed, and with a feed whose target is stalled',
      4,
      [1, 100],
    ),
    seconds: whole(
      '--seconds',
      "length of each half of a round, and of the feed's run under each load",
      10,
      [1, 100],
    ),
    rate: whole(
      '--rate',
      "transfers a second at which the feed's lag is measured, before it is measured at the highest rate",
      10_000,
      [1_000, 1_000_000],
    ),
    ...LOAD,
    units: MANY_UNITS,
  },
  run: benchFeed,
  describe,
});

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
