import { benchOverload, type OverloadReport } from '../../bench/overload/run.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { table } from '../../tools/terminal/show.ts';
import { flag, SMALL_LOAD, whole } from './flags.ts';
import { count, latencyText, preset } from './preset.ts';

export const overload = preset({
  name: 'overload',
  flags: {
    times: whole('--times', 'the offered load, as a multiple of the highest rate', 3, [1, 100]),
    clients: whole('--clients', 'number of large clients that send this load', 24, [2, 1_000]),
    seconds: whole('--seconds', 'how long the overload lasts', 60, [1, 3_600]),
    cores: flag(
      '--cores <n>',
      'limit all servers together to N cores, such as 0.4; needs root',
      null,
      parseCores,
    ),
    ...SMALL_LOAD,
  },
  run: benchOverload,
  describe,
});

function parseCores(name: string, text: string): number {
  const cores = Number(text);
  if (cores >= 0.05 && cores <= 1_024) return cores;
  throw new MisuseError(`${name} takes a number from 0.05 to 1024, got '${text}'`);
}

function describe(report: OverloadReport): string {
  const { small_client: small, normal_after_seconds: normal } = report;
  const failures = (all: Readonly<Record<string, number>>) =>
    Object.entries(all)
      .map(([code, times]) => `${times} ${code}`)
      .join(', ') || 'none';
  const perSecond = (rate: number) => `${count(rate)}/s`;
  return table([
    ['highest rate', perSecond(report.peak_per_second)],
    ['asked for', perSecond(report.offered_per_second)],
    [
      'booked meanwhile',
      `${perSecond(report.booked_per_second)}, ${report.share_of_peak} of the highest`,
    ],
    ['times that a transfer was sent', `${report.sent_times}`],
    ['failures of large clients', failures(report.failures)],
    ['a small client before', latencyText(small.before_ms)],
    ['a small client beside it', latencyText(small.overload_ms)],
    ['failures of the small client', failures(small.failures)],
    ['normal again after', normal === null ? 'not seen' : `${normal} s`],
    ['leaders moved', `${report.leaders_moved}`],
    ['memory of the largest server', `${report.memory_mib} MiB`],
  ]);
}
