import { benchCatchUp, type CatchUpReport } from '../../bench/catch-up.ts';
import { LOAD, whole } from './flags.ts';
import { latencyText, preset } from './preset.ts';

export const catchUp = preset({
  name: 'catch-up',
  flags: {
    transfers: whole(
      '--transfers',
      'transfers booked while the server is down',
      1_000_000,
      [1, 100_000_000],
    ),
    logKeepMib: whole(
      '--keep-mib',
      'MiB of log that the other servers keep; with 1 the server needs a snapshot',
      1_024,
      [1, 1_048_576],
    ),
    perSecond: whole('--rate', 'transfers a second during the catch-up', 2_000, [1, 100_000]),
    ...LOAD,
  },
  run: benchCatchUp,
  describe,
});

function describe(report: CatchUpReport): string {
  const { transfers, units, seconds, latency_ms: latency } = report;
  const source =
    report.copied_units === 0
      ? 'from the log'
      : `${report.copied_units} of ${units} units by their books`;
  return [
    `${transfers} transfers caught up in ${seconds} s, ${source}`,
    `meanwhile ${report.load_per_second} transfers a second: ${latencyText(latency)}`,
  ].join('\n');
}
