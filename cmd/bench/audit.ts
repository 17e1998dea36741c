import { type AuditBenchReport, benchAudit } from '../../bench/audit.ts';
import { ONE_CORE_ACCOUNTS, whole } from './flags.ts';
import { count, presetOnOneCore } from './preset.ts';

export const audit = presetOnOneCore({
  name: 'audit',
  flags: {
    accounts: ONE_CORE_ACCOUNTS,
    rounds: whole(
      '--rounds',
      'number of measurements, of 32,768 transfers each; the median is reported',
      21,
      [1, 10_000],
    ),
  },
  run: benchAudit,
  describe,
});

function describe(report: AuditBenchReport): string {
  return [
    `${count(report.events_per_second)} events/s hashed and booked`,
    `  ${report.full_seal_ms} ms a seal when all accounts have changed, ${report.small_seal_ms} ms after 1,000 transfers`,
    `  ${report.bytes_per_account} bytes of memory an account; ${report.longest_pause_ms} ms the longest pause while they grew`,
  ].join('\n');
}
