import { type AccessBenchReport, benchAccess } from '../../bench/access.ts';
import { BATCH_MAX } from '../../bench/runner/load.ts';
import type { Estimate } from '../../bench/runner/timings.ts';
import { table } from '../../tools/terminal/show.ts';
import { SMALL_LOAD, whole } from './flags.ts';
import { count, preset } from './preset.ts';

export const access = preset({
  name: 'access',
  flags: {
    batch: whole('--batch', 'transfers a request; 1 = single transfers on streams', 1, [
      1,
      BATCH_MAX,
    ]),
    rounds: whole('--rounds', 'how many times each variant is measured', 10, [2, 1_000]),
    seconds: whole('--seconds', 'how long each measurement takes', 5, [1, 3_600]),
    ...SMALL_LOAD,
  },
  run: benchAccess,
  describe,
});

function describe(report: AccessBenchReport): string {
  const lost = ({ mean, standard_error }: Estimate) => `${mean} % ± ${standard_error}`;
  return table([
    ['in plaintext', `${count(report.plaintext_per_second)} transfers/s`],
    ['lost by TLS', lost(report.lost_by_tls)],
    ['then by rights', lost(report.lost_by_rights)],
    ['then by ranges of codes', lost(report.lost_by_codes)],
    ['from a revoke to its refusal on all servers', `${report.revoke_ms_max} ms at most`],
  ]);
}
