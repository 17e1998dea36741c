import { BATCH_MAX } from '../../bench/runner/load.ts';
import { benchShares, type LatencyComparison, type SharesReport } from '../../bench/shares.ts';
import { table } from '../../tools/terminal/show.ts';
import { SMALL_LOAD, whole } from './flags.ts';
import { count, latencyText, preset } from './preset.ts';

export const shares = preset({
  name: 'shares',
  flags: {
    batch: whole('--batch', 'batch size of the greedy client', BATCH_MAX, [1, BATCH_MAX]),
    rate: whole(
      '--rate',
      "transfers a second that the greedy client's grant allows",
      null,
      [100, 10_000_000],
    ),
    rounds: whole('--rounds', 'how many times each measurement is repeated', 3, [1, 100]),
    seconds: whole('--seconds', 'how long each measurement takes', 10, [1, 3_600]),
    ...SMALL_LOAD,
  },
  run: benchShares,
  describe,
});

function describe(report: SharesReport): string {
  const { lookups, transfers } = report;
  const perSecond = (rate: number) => `${count(rate)}/s`;
  return table([
    ...rowsOf('look-ups', lookups),
    ...rowsOf('transfers', transfers),
    ['failures of the small client', `${lookups.failures + transfers.failures}`],
    ['the greedy client alone', perSecond(report.greedy_alone_per_second)],
    ['  beside the small one', perSecond(report.greedy_beside_per_second)],
  ]);
}

function rowsOf(kind: string, seen: LatencyComparison): [string, string][] {
  const { alone_ms: alone, beside_ms: beside } = seen;
  const times = `${seen.p50_times} and ${seen.p99_times} times`;
  return [
    [`small ${kind} alone`, latencyText(alone)],
    ['  beside the greedy client', `${latencyText(beside)}: ${times}`],
  ];
}
