import { type BackupBenchReport, benchBackup } from '../../bench/backup.ts';
import { LOAD, whole } from './flags.ts';
import { latencyText, preset } from './preset.ts';

export const backup = preset({
  name: 'backup',
  flags: {
    transfers: whole(
      '--transfers',
      'transfers in the books at the start',
      400_000,
      [1, 10_000_000],
    ),
    perSecond: whole('--rate', 'transfers a second throughout', 1_000, [1, 100_000]),
    recordsPerSecondMax: whole('--max-rate', "as for 'backup'", null, [10_000, 1_000_000_000]),
    rounds: whole('--rounds', 'rounds, each with and without a backup running', 7, [1, 100]),
    seconds: whole('--seconds', 'minimum length of each half of a round', 18, [1, 600]),
    ...LOAD,
  },
  run: benchBackup,
  describe,
  isOk: ({ ok }) => ok,
});

function describe(report: BackupBenchReport): string {
  const { whole, added, alone_ms: alone, beside_backup_ms: beside, wrong } = report;
  const of = ({ records, bytes, seconds }: typeof whole) =>
    `${records} records in ${bytes} bytes, ${seconds} s`;
  return [
    `a whole backup: ${of(whole)}; run again: ${of(added)}`,
    `customers alone: ${latencyText(alone)}; beside backups: ${latencyText(beside)}`,
    `  p99 beside backups by round: ${report.p99_ratios.join(', ')} times that alone`,
    `restored in ${report.restore_seconds} s: ${report.acknowledged_lost} of ${report.acknowledged} acknowledged transfers lost`,
    wrong.length === 0 ? '  trial balance and verify-books agree' : `  WRONG: ${wrong.join('; ')}`,
  ].join('\n');
}
