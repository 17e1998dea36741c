import type { Command } from 'commander';
import {
  type BalanceSheet,
  type Band,
  balanceSheet,
  formatDay,
  type Institution,
  loanBook,
  type ProfitAndLoss,
  profitAndLoss,
  type ReportSection,
} from '../../bank/index.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut, table, toJson, widthOf } from '../../tools/terminal/show.ts';
import {
  forInstitution,
  type InstitutionFlags,
  moneyText,
  optionalDay,
  plural,
  reportJson,
  warnOfStrays,
  withInstitution,
} from './institutions.ts';
import { addJournal } from './journal.ts';
import { addMonthEnd } from './month-end.ts';

interface PeriodFlags extends InstitutionFlags {
  readonly from?: string;
  readonly to?: string;
}

/** A line of a financial report: plain text, or a label with an amount in minor units. */
type Line = string | readonly [label: string, amount: bigint];

export function register(program: Command): void {
  const report = program.command('report');
  withInstitution(report.command('balance-sheet [date]')).action(
    (date: string | undefined, flags: InstitutionFlags) => {
      const day = optionalDay('date', date);
      return forInstitution(flags, async (institution) => {
        const sheet = await balanceSheet(institution, day);
        const json = reportJson(institution, { ...sheet, day: formatDay(sheet.day) });
        printOut(flags, json, textOf(institution, sheetRows(sheet), sheet));
      });
    },
  );
  withInstitution(
    report
      .command('profit-and-loss [date]')
      .option('--from <date>', "the first day (default: the start of the last day's year)")
      .option('--to <date>', 'the last day, in place of the date'),
  ).action((date: string | undefined, flags: PeriodFlags, command: Command) => {
    if (date !== undefined && flags.to !== undefined)
      command.error('the date and --to exclude each other');
    const period = {
      from: optionalDay('--from', flags.from),
      to: optionalDay('date', date) ?? optionalDay('--to', flags.to),
    };
    return forInstitution(flags, async (institution) => {
      const account = await profitAndLoss(institution, period);
      const days = { from: formatDay(account.from), to: formatDay(account.to) };
      const json = reportJson(institution, { ...account, ...days });
      printOut(flags, json, textOf(institution, profitRows(account), account));
    });
  });
  addJournal(report);
  addMonthEnd(report);
  withInstitution(report.command('loan-book')).action((flags: InstitutionFlags) =>
    forInstitution(flags, (institution) => showLoanBook(institution, flags)),
  );
}

function sheetRows({ day, assets, liabilities, equity, memo }: BalanceSheet): Line[] {
  return [
    `balance sheet at the end of ${formatDay(day)}`,
    ...sectionRows('Assets', assets, 'Total assets'),
    ...sectionRows('Liabilities', liabilities, 'Total liabilities'),
    ...sectionRows('Equity', equity, 'Total equity'),
    '',
    ['Total liabilities and equity', liabilities.total + equity.total],
    ...sectionRows('Off the balance sheet (debits are positive)', memo),
  ];
}

function profitRows({ from, to, income, expenses, result, unclassified }: ProfitAndLoss): Line[] {
  return [
    `profit and loss account from ${formatDay(from)} to ${formatDay(to)}`,
    ...sectionRows('Income', income, 'Total income'),
    ...sectionRows('Expenses', expenses, 'Total expenses'),
    '',
    [result < 0n ? 'Result (loss)' : 'Result (profit)', result],
    ...sectionRows('Not in the result (credits are positive)', unclassified),
  ];
}

/**
 * Returns the rows of one section of a financial report. Without `totalLabel` it has no total row,
 * and is omitted if empty.
 */
function sectionRows(title: string, { lines, total }: ReportSection, totalLabel?: string): Line[] {
  const rows = lines.map(
    ({ code, name, amount }): Line => [`  ${`${code ?? ''}`.padEnd(5)}  ${name}`, amount],
  );
  if (totalLabel !== undefined) rows.push([totalLabel, total]);
  return rows.length === 0 ? [] : ['', title, ...rows];
}

function textOf(
  institution: Institution,
  rows: readonly Line[],
  { isInterestBooked }: { readonly isInterestBooked: boolean },
): string {
  const cells = rows.map((row) =>
    typeof row === 'string' ? [row] : [row[0], moneyText(institution, row[1])],
  );
  const width = cells.reduce(
    (most, row) => (row.length > 1 ? Math.max(most, widthOf(row.join(''))) : most),
    0,
  );
  const lines = cells.map((row) =>
    row.join(' '.repeat(Math.max(0, width + 4 - widthOf(row.join(''))))),
  );
  if (!isInterestBooked)
    lines.splice(
      1,
      0,
      "PROVISIONAL: the interest up to this day is not all booked yet; 'evenkeel day run' books it",
    );
  return `${institution.ledger.currency}: ${lines.join('\n')}`;
}

async function showLoanBook(institution: Institution, { json }: InstitutionFlags): Promise<void> {
  const progress = new ProgressLine();
  progress.step('reading the loans');
  const show = (loans: number) => progress.update(`${plural(loans, 'loan')} read`);
  const book = await loanBook(institution, show).finally(() => progress.stop());
  const { ledger } = institution;
  const { bands, writtenOff } = book;
  const day = formatDay(book.day);
  if (json) {
    console.log(toJson(reportJson(institution, { ...book, day })));
    return;
  }
  const money = (minor: bigint) => moneyText(institution, minor);
  const row = (name: string, some: readonly Band[]) => [
    name,
    `${some.reduce((sum, { loans }) => sum + loans, 0)}`,
    money(some.reduce((sum, { principal }) => sum + principal, 0n)),
    money(some.reduce((sum, { due }) => sum + due, 0n)),
  ];
  const rows = bands.map((band) => row(nameOf(band), [band]));
  console.log(
    [
      `${ledger.currency}: loan book on ${day}\n`,
      table(
        [['days past due', 'loans', 'principal', 'due'], ...rows, row('total', bands)],
        [1, 2, 3],
      ),
      `\nwritten off: ${plural(writtenOff.loans, 'loan')}, with ${money(writtenOff.claims)} not recovered`,
    ].join('\n'),
  );
  warnOfStrays(ledger.currency, book.strays);
}

function nameOf({ fromDays, toDays }: Band): string {
  if (toDays === null) return `over ${fromDays - 1}`;
  return toDays === 0 ? 'none' : `${fromDays} to ${toDays}`;
}
