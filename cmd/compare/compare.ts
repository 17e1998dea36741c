import { type Command, Option } from 'commander';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { withConnection } from '../cluster/connect.ts';
import { exitWith } from '../exit-with.ts';
import { withCsvFormat } from '../options/csv.ts';
import type { CompareFlags } from './flags.ts';

/**
 * Exit code for a comparison that could not be completed, so that a scheduler can distinguish it
 * from one that found differences (1).
 */
const EXIT_UNFINISHED = 3;
/** Default `--wait`. A long batch run tolerates a longer outage than an interactive command. */
const WAIT_SECONDS = 60;

const HELP = `
Give columns by name or, if the file has no header, by number, starting at 1.

Only posted amounts are compared. If the files have a balance for each day, the
report shows between which days a difference arose. A transfer whose amount
would explain the difference is named as a suspect; this is a hint, not proof.
Mistakes that cancel out within a day go unnoticed.

Exit codes:
  0  all balances agree
  1  accounts differ, or are missing on one side
  2  a file or an option is wrong; nothing was compared
  3  the comparison could not be finished`;

const choice = (flags: string, description: string, choices: readonly string[]) =>
  new Option(flags, description).choices(choices);

const half = (flags: string, description: string) =>
  new Option(flags, description).conflicts(['balanceColumn', 'sideColumn']);

export function register(program: Command): void {
  const numberIn = ['id', 'party', 'user-data-128', 'user-data-64', 'user-data-32'];
  const byFile = '(default: detected, if the files are unambiguous)';
  const command = program
    .command('compare <file...>')
    .requiredOption('--ledger <ledger>', 'number or currency of the ledger, such as 978 or EUR')
    .option('--account-column <column>', 'column with the old account number', 'account')
    .option('--balance-column <column>', 'column with the balance at the end of the day', 'balance')
    .option('--side-column <column>', "column with the balance's side, such as C or D")
    .addOption(half('--debit-column <column>', 'column with debit balances only'))
    .addOption(half('--credit-column <column>', 'column with credit balances only'))
    .option('--day-column <column>', "column with the balance's date", 'day')
    .addOption(
      new Option(
        '--day <date>',
        "the date of all rows, if no column has it; 'now' compares with the current balances",
      ).conflicts('dayColumn'),
    )
    .option('--currency-column <column>', 'column with the currency; other currencies are skipped');
  withCsvFormat(command, 'gbk, big5 or windows-1250', byFile)
    .option('--minor-units', 'balances are written in minor units, such as cents')
    .addOption(
      choice('--positive <side>', 'the side of balances without a minus sign', [
        'credit',
        'debit',
      ]).default('credit'),
    )
    .addOption(
      choice(
        '--number-in <field>',
        "the field of the ledger's accounts that holds the old account number",
        numberIn,
      ).default('id'),
    )
    .option('--code <codes>', 'compare only accounts with these codes, such as 2010,2020')
    .option('--accounts <ranges>', 'compare only these old account numbers, such as 1000-1999,5000')
    .option('--listed-only', "don't report accounts that have a balance but are not in the files")
    .option(
      '--time-zone <zone>',
      "the old core's time zone, such as Europe/Prague or +08:00",
      'UTC',
    )
    .option(
      '--day-ends <time>',
      "when the old core's day ends, such as 18:00, or 02:00+1 for the next morning",
      '24:00',
    )
    .addOption(
      choice(
        '--day-by <field>',
        "the field that holds a transfer's day; in user-data-32, a day is written as 20260131",
        ['time', 'user-data-32'],
      ).default('time'),
    )
    .option('--tolerance <amount>', 'the largest difference that still counts as agreement', '0')
    .addHelpText('after', HELP);
  withConnection(command, WAIT_SECONDS).action(async (files: string[], flags: CompareFlags) => {
    try {
      // Loaded lazily, to keep the CSV parser out of other commands.
      const { runCompare } = await import('./run.ts');
      await runCompare(files, flags);
    } catch (error) {
      exitWith(error, flags.json === true, ['compare']);
      if (process.exitCode === EXIT_FAILED) process.exitCode = EXIT_UNFINISHED;
    }
  });
}
