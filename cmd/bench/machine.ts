import { benchMachine, type MachineBenchReport } from '../../bench/machine.ts';
import { ONE_CORE_ACCOUNTS, whole } from './flags.ts';
import { count, presetOnOneCore } from './preset.ts';

export const machine = presetOnOneCore({
  name: 'machine',
  flags: {
    accounts: ONE_CORE_ACCOUNTS,
    batches: whole('--batches', 'batches of each kind that are timed', 200, [4, 100_000]),
    growTo: whole(
      '--grow-to',
      'number of accounts, and of transfers, to which an empty state machine is grown',
      2_000_000,
      [1_024, 50_000_000],
    ),
  },
  run: benchMachine,
  describe,
});

function describe(report: MachineBenchReport): string {
  return [
    `${count(report.plain_per_second)} transfers/s plain`,
    `${count(report.mixed_per_second)} transfers/s mixed: 30 % two-phase, 10 % in chains, limits on half of the accounts`,
    `  ${report.garbage_bytes_per_transfer} bytes of garbage a transfer, ${report.bytes_per_account} bytes of memory an account`,
    `  ${report.longest_pause_ms} ms the longest pause while growing`,
    `  ${report.fold_us_per_transfer} us a transfer to hand it to the books and forget it`,
  ].join('\n');
}
