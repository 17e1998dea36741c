import { benchInstitutions, type InstitutionsReport } from '../../bench/bank/institutions.ts';
import { whole } from './flags.ts';
import { preset } from './preset.ts';

export const institutions = preset({
  name: 'institutions',
  flags: {
    institutions: whole('--institutions', 'number of institutions', 1_000, [2, 4_000]),
  },
  run: (options) => benchInstitutions({ ...options, units: 4 }),
  describe,
  isOk: ({ ok }) => ok,
});

function describe(report: InstitutionsReport): string {
  const { loans, open_ms } = report;
  return [
    `${report.institutions} institutions with ${loans} loans`,
    `one is opened in ${open_ms.median} ms (median), and in ${open_ms.max} ms at most`,
    `one closes a day and does its work in ${report.close_one_seconds} s`,
    `the others close it in ${report.close_all_seconds} s, and do its work in ${report.work_all_seconds} s`,
    `all are checked in ${report.check_all_seconds} s`,
    ...(report.ok
      ? [
          `the first close changed none of the others' ${report.rows_compared} accounts and transfers, they share one cut, and all books add up`,
        ]
      : report.wrong),
  ].join('\n  ');
}
