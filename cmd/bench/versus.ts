import { BATCH_MAX } from '../../bench/runner/load.ts';
import type { Estimate } from '../../bench/runner/timings.ts';
import { benchVersus, type VersusReport } from '../../bench/versus.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { table } from '../../tools/terminal/show.ts';
import { COALESCING, CROSSINGS, flag, LOAD, mainIn, whole } from './flags.ts';
import { count, preset } from './preset.ts';

export const versus = preset({
  name: 'versus',
  flags: {
    otherMain: flag('--checkout <dir>', 'the other checkout, after npm ci', '.', mainIn),
    batch: whole(
      '--batch',
      'transfers a request; 1 = single transfers on streams (default: 8190, or 1 with --no-bundles)',
      null,
      [1, BATCH_MAX],
    ),
    bundles: COALESCING,
    ...LOAD,
    crossings: CROSSINGS,
    rounds: whole('--rounds', 'how many times each checkout is measured', 4, [2, 1_000]),
    seconds: whole('--seconds', 'how long each measurement takes', 30, [1, 3_600]),
  },
  run: (options) => {
    const batch = options.batch ?? (options.bundles ? BATCH_MAX : 1);
    if (batch > 1 && !options.bundles) {
      throw new MisuseError('--no-bundles applies only to single transfers: leave out --batch');
    }
    return benchVersus({ ...options, batch });
  },
  describe,
});

function describe(report: VersusReport): string {
  const row = (name: string, ours: number, other: number, ratio: Estimate): string[] => [
    name,
    count(ours),
    count(other),
    `${ratio.mean} ± ${ratio.standard_error}`,
  ];
  return table([
    ['', 'this checkout', 'the other', 'ratio'],
    row('us a transfer', report.this_us_per_transfer, report.other_us_per_transfer, report.ratio),
    row('transfers/s', report.this_per_second, report.other_per_second, report.rate_ratio),
    row(
      'settled/s',
      report.this_settled_per_second,
      report.other_settled_per_second,
      report.settled_ratio,
    ),
  ]);
}
