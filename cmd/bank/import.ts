import { type Command, Option } from 'commander';
import { type InstitutionFlags, withInstitution } from './institutions.ts';

export interface ImportFlags extends InstitutionFlags {
  readonly against: string;
  readonly product?: string;
  readonly asOf?: string;
  readonly column?: readonly string[];
  readonly ignoreColumn?: readonly string[];
  readonly encoding?: string;
  readonly decimal?: 'point' | 'comma';
  readonly dateOrder?: 'dmy' | 'mdy' | 'ymd';
  readonly minorUnits?: true;
  readonly dryRun?: true;
}

/** Adds the subcommand `import` to `parent`, which is `loan` or `deposit`. */
export function addImport(parent: Command): void {
  const isLoan = parent.name() === 'loan';
  const byFile = '(default: detected, if the file leaves no doubt)';
  withInstitution(
    parent
      .command('import <file>')
      .requiredOption(
        '--against <code>',
        'the account code against which the balances are booked, such as that of a migration account',
      )
      .option('--product <n>', 'the product of rows that name none')
      .option(
        '--as-of <date>',
        "the day of the file's figures (default: that on which its import began, or the open day)",
      )
      .option(
        '--column <ours=theirs>',
        `the file's name for a column, such as ${isLoan ? 'principal' : 'amount'}=Balance; may be repeated`,
        (text: string, given: string[] | undefined) => [...(given ?? []), text],
      )
      .option('--ignore-column <names...>', 'leave these columns of the file out')
      .option('--encoding <name>', `such as gbk or windows-1250 ${byFile}`)
      .addOption(
        new Option('--decimal <mark>', `the decimal mark ${byFile}`).choices(['point', 'comma']),
      )
      .addOption(
        new Option('--date-order <order>', `how to read a date such as 01/02/26 ${byFile}`).choices(
          ['dmy', 'mdy', 'ymd'],
        ),
      )
      .option('--minor-units', 'amounts count minor units, such as cents')
      .option(
        '--dry-run',
        `check the file, ${isLoan ? 'list the loans whose instalments would differ' : 'show its totals'}, and book nothing`,
      ),
  ).action(async (file: string, flags: ImportFlags) => {
    // Loaded lazily, because no other bank command needs the CSV parser.
    const { runImport } = await import('./import-run.ts');
    if (isLoan) await runImport((await import('./loan-import.ts')).LOAN_IMPORTER, file, flags);
    else await runImport((await import('./deposit-import.ts')).DEPOSIT_IMPORTER, file, flags);
  });
}
