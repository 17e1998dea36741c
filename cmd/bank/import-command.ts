import type { Command } from 'commander';
import { addValue } from '../../tools/terminal/parse.ts';
import { withCsvFormat } from '../options/csv.ts';
import type { ImportFlags } from './import-run.ts';
import { withInstitution } from './institutions.ts';

/** Adds the subcommand `import` to `parent`, which is `loan` or `deposit`. */
export function addImport(parent: Command): void {
  const isLoan = parent.name() === 'loan';
  const byFile = '(default: detected, if the file leaves no doubt)';
  const command = parent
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
      addValue,
    )
    .option('--ignore-column <names...>', 'leave these columns of the file out');
  withCsvFormat(command, 'gbk or windows-1250', byFile)
    .option('--minor-units', 'amounts count minor units, such as cents')
    .option(
      '--dry-run',
      `check the file, ${isLoan ? 'list the loans whose instalments would differ' : 'show its totals'}, and book nothing`,
    );
  withInstitution(command).action(async (file: string, flags: ImportFlags) => {
    // Loaded lazily, because no other bank command needs the CSV parser.
    const { runImport } = await import('./import-run.ts');
    if (isLoan) await runImport((await import('./loan-importer.ts')).LOAN_IMPORTER, file, flags);
    else await runImport((await import('./deposit-importer.ts')).DEPOSIT_IMPORTER, file, flags);
  });
}
