import { type Command, Option } from 'commander';
import { addValue } from '../../tools/terminal/parse.ts';
import { withCsvFormat } from '../options/csv.ts';
import type { ImportFlags } from './import-run.ts';
import { withInstitution } from './institutions.ts';

const BALANCE_COLUMNS = { account: 'balance', loan: 'principal', deposit: 'amount' };

/** Adds the subcommand `import` to `parent`, which is `account`, `loan` or `deposit`. */
export function addImport(parent: Command): void {
  const noun = parent.name() as keyof typeof BALANCE_COLUMNS;
  const isLoan = noun === 'loan';
  const byFile = '(default: detected, if the file leaves no doubt)';
  const command = parent
    .command('import <file>')
    .requiredOption(
      '--against <code>',
      'the account code against which the balances are booked, such as that of a migration account',
    )
    .option(
      '--product <n>',
      `the product for ${noun === 'account' ? 'overdrafts' : 'rows'} that have no product in the file`,
    )
    .option(
      '--as-of <date>',
      "the day of the file's figures (default: the open business day, or the day on which an interrupted import of this file began)",
    )
    .option(
      '--column <ours=theirs>',
      `the file's name for a column, such as ${BALANCE_COLUMNS[noun]}=Balance; may be repeated`,
      addValue,
    )
    .option('--ignore-column <names...>', 'leave these columns of the file out')
    .option('--customer-prefix <text>', "letters before every customer's number, such as C");
  if (isLoan)
    command.option('--credit-lines', 'the file has credit lines instead of instalment loans');
  if (noun === 'deposit')
    command.addOption(
      new Option(
        '--savings-rate <whose>',
        'for savings that have a rate in the file: follow the product rate, or keep that rate fixed permanently',
      ).choices(['product', 'fixed']),
    );
  withCsvFormat(command, 'gbk or windows-1250', byFile)
    .option('--minor-units', 'amounts are in minor units, such as cents')
    .option(
      '--dry-run',
      `check the file, ${isLoan ? 'list the loans whose instalments would differ' : 'show its totals'}, and book nothing`,
    );
  withInstitution(command).action(async (file: string, flags: ImportFlags) => {
    // Loaded lazily, because no other bank command needs the CSV parser.
    const { runImport } = await import('./import-run.ts');
    if (flags.creditLines)
      await runImport(
        (await import('./credit-line-importer.ts')).CREDIT_LINE_IMPORTER,
        file,
        flags,
      );
    else if (isLoan)
      await runImport((await import('./loan-importer.ts')).LOAN_IMPORTER, file, flags);
    else if (noun === 'account')
      await runImport((await import('./account-importer.ts')).ACCOUNT_IMPORTER, file, flags);
    else await runImport((await import('./deposit-importer.ts')).DEPOSIT_IMPORTER, file, flags);
  });
}
