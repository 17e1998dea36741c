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

Only posted amounts count. Daily balances show between which days a difference
arose. A transfer whose amount fits is named as a suspect, which is no proof.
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
  const byFile = '(default: detected, if the files leave no doubt)';
  const command = program
    .command('compare <file...>')
    .requiredOption('--ledger <ledger>', 'number or currency of the ledger, such as 978 or EUR')
    .option('--account-column <column>', "the account's number in the old core", 'account')
    .option('--balance-column <column>', 'its balance at the end of the day', 'balance')
    .option('--side-column <column>', "the balance's side, such as C or D")
    .addOption(half('--debit-column <column>', 'debit balances, if the sides have a column each'))
    .addOption(half('--credit-column <column>', 'credit balances, if the sides have a column each'))
    .option('--day-column <column>', 'the day', 'day')
    .addOption(
      new Option(
        '--day <date>',
        "the day of all rows, if no column has it; 'now' compares with the current balances",
      ).conflicts('dayColumn'),
    )
    .option('--currency-column <column>', 'leave out rows of other currencies');
  withCsvFormat(command, 'gbk, big5 or windows-1250', byFile)
    .option('--minor-units', 'balances count minor units, such as cents')
    .addOption(
      choice('--positive <side>', 'the side of balances without a minus sign', [
        'credit',
        'debit',
      ]).default('credit'),
    )
    .addOption(
      choice(
        '--number-in <field>',
        'the field of an account that holds its old number',
        numberIn,
      ).default('id'),
    )
    .option('--code <codes>', "only the ledger's accounts of these codes, such as 2010,2020")
    .option('--accounts <ranges>', 'only these old numbers, such as 1000-1999,5000')
    .option('--listed-only', "don't look for accounts with money that the files leave out")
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
        "the field that gives a transfer's day; in user data it is written as 20260131",
        ['time', 'user-data-32'],
      ).default('time'),
    )
    .option('--tolerance <amount>', 'balances this far apart still agree', '0')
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
