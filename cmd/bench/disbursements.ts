import { benchDisbursements, type DisbursementReport } from '../../bench/disbursements.ts';
import { whole } from './flags.ts';
import { preset } from './preset.ts';

export const disbursements = preset({
  name: 'disbursements',
  flags: {
    perSecond: whole('--rate', 'loans a second', 500, [1, 100_000]),
    seconds: whole('--seconds', 'run time; the zone is lost after a third of it', 30, [3, 3_600]),
    units: whole('--units', 'number of units (shards), at least 3', 4, [3, 64]),
  },
  run: benchDisbursements,
  describe,
  isOk: (report) => report.partial + report.acknowledged_lost + report.wrong.length === 0,
});

function describe(report: DisbursementReport): string {
  const { p50, p99, p999 } = report.latency_ms;
  return [
    `${report.disbursed} loans paid out at ${report.per_second} a second, ${report.lost_zone} was lost meanwhile`,
    `  ${report.partial} half booked, ${report.acknowledged_lost} acknowledged and lost`,
    `  latency: p50 ${p50} ms, p99 ${p99} ms, p99.9 ${p999} ms`,
    ...report.wrong.map((line) => `  ${line}`),
  ].join('\n');
}
