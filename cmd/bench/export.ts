import { benchExport, type ExportBenchReport } from '../../bench/export.ts';
import { ACCOUNTS_RANGE, UNITS, whole } from './flags.ts';
import { preset } from './preset.ts';

export const exportBooks = preset({
  name: 'export',
  flags: {
    transfers: whole('--transfers', 'transfers in the books', 1_000_000, [1, 100_000_000]),
    units: UNITS,
    accounts: whole(
      '--accounts',
      'number of customer accounts; each also gets one deposit from a funding account in its unit',
      10_000,
      ACCOUNTS_RANGE,
    ),
  },
  run: benchExport,
  describe,
});

function describe(report: ExportBenchReport, { units }: { readonly units: number }): string {
  const { transfers, accounts, verify, statement_verify: statement } = report;
  const of = ({ seconds, mib_max }: typeof verify) => `${seconds} s, ${mib_max} MiB`;
  return [
    `${transfers} transfers exported in ${of(report.export)} (its server took ${report.server_mib_more} MiB more), ${report.bundle_mb} MB`,
    `  verified in ${of(verify)}`,
    `  a statement with ${Math.ceil(accounts / units)} counterparts: exported in ${of(report.statement_export)}, verified in ${of(statement)}`,
  ].join('\n');
}
