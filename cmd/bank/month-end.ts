import { type Command, Option } from 'commander';
import {
  formatDay,
  formatRate,
  type Institution,
  listPositions,
  type Position,
  type PositionPage,
} from '../../bank/index.ts';
import { currencyOf, formatAmount } from '../../client/index.ts';
import { csvText } from '../../tools/terminal/csv.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { printing, printLine } from '../../tools/terminal/output.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { cellText } from '../../tools/terminal/text.ts';
import { dayField } from '../cluster/bank-calls.ts';
import type { ImportFiles } from './import-files.ts';
import {
  forInstitution,
  type InstitutionFlags,
  moneyText,
  optionalDay,
  plural,
  reportJson,
  withInstitution,
} from './institutions.ts';

interface Flags extends InstitutionFlags {
  readonly csv?: true;
  readonly forImport?: string;
}

/** Columns of `report month-end --csv`. Programs rely on the order, so append new columns at the end. */
const COLUMNS =
  'day,kind,customer,number,account_id,name,product,currency,balance,interest_due,fees,accrued_interest,limit,rate,maturity,days_past_due';

/** Adds `report month-end`. */
export function addMonthEnd(report: Command): void {
  withInstitution(
    report
      .command('month-end [date]')
      .addOption(
        new Option('--csv', 'print the list as CSV, and the totals on stderr').conflicts('json'),
      )
      .option(
        '--for-import <folder>',
        'also write CSV files into this folder, for the import commands of another cluster',
      ),
  ).action((date: string | undefined, flags: Flags) => {
    const day = optionalDay('date', date);
    return forInstitution(flags, async (institution) => {
      const { forImport } = flags;
      const { ImportFiles } = await import('./import-files.ts');
      const files =
        forImport === undefined
          ? null
          : await ImportFiles.create(forImport, institution.ledger.scale);
      try {
        await printing((signal) => run(institution, day, flags, files, signal));
      } finally {
        await files?.removeDraft();
      }
    });
  });
}

async function run(
  institution: Institution,
  day: number | undefined,
  flags: Flags,
  files: ImportFiles | null,
  signal: AbortSignal,
): Promise<void> {
  let page = await listPositions(institution, { day });
  const progress = new ProgressLine({ plain: true });
  progress.step('reading the accounts');
  if (flags.csv) await printLine(COLUMNS, signal);
  const counts = { account: 0, credit_line: 0, instalment_loan: 0, deposit: 0 };
  for (
    let read = 0;
    ;
    page = await listPositions(institution, { pageToken: page.nextPageToken! })
  ) {
    for (const position of page.positions) {
      counts[position.kind] += 1;
      if (flags.csv) await printLine(rowOf(institution, page, position), signal);
      if (flags.json) await printLine(jsonOf(position), signal);
    }
    await files?.add(page.positions);
    read += page.positions.length;
    progress.update(`${plural(read, 'position')} read`);
    if (page.nextPageToken === null) break;
  }
  for (const note of (await files?.finish(page.day)) ?? []) console.error(note);
  const { totals } = page;
  const ok = totals.every(
    ({ listed, adjustment, balanceSheet }) => listed + adjustment === balanceSheet,
  );
  if (!ok) process.exitCode = EXIT_FAILED;
  if (flags.json) {
    const summary = reportJson(institution, {
      kind: 'summary',
      day: formatDay(page.day),
      counts,
      totals,
    });
    return printLine(toJson({ ...summary, ok }), signal);
  }
  const text = summaryOf(institution, page, counts, ok);
  return flags.csv ? console.error(text) : printLine(text, signal);
}

function rowOf({ ledger }: Institution, { day }: PositionPage, one: Position): string {
  const amounts = [one.balance, one.interestDue, one.fees, one.accrued, one.limit];
  return [
    ...[formatDay(day), one.kind, one.party, one.kind === 'account' ? '' : one.number],
    ...[formatId(one.accountId), one.name, one.product, csvText(currencyOf(ledger))],
    ...amounts.map((minor) => formatAmount(minor, ledger.scale)),
    ...[
      one.rate === undefined ? '' : formatRate(one.rate),
      dayField(one.maturity),
      one.daysPastDue,
    ],
  ].join();
}

function jsonOf(position: Position): string {
  const {
    party,
    rate,
    maturity,
    forImport: _forImport,
    notImported: _notImported,
    ...rest
  } = position;
  return toJson({
    customer: party,
    ...rest,
    rate: rate === undefined ? null : formatRate(rate),
    maturity: dayField(maturity) ?? null,
  });
}

function summaryOf(
  institution: Institution,
  { day, totals }: PositionPage,
  counts: Readonly<Record<Position['kind'], number>>,
  ok: boolean,
): string {
  const rows = totals.map(({ code, name, listed, adjustment, balanceSheet }) => [
    `${code}`,
    ...[listed, adjustment, balanceSheet, balanceSheet - listed - adjustment].map((minor) =>
      moneyText(institution, minor),
    ),
    cellText(name),
  ]);
  const listed = Object.entries(counts).map(([kind, count]) =>
    plural(count, kind.replace('_', ' ')),
  );
  return [
    `${institution.ledger.currency}: at the end of ${formatDay(day)}, ${listed.join(', ')}; debits are positive\n`,
    table(
      [['code', 'listed', 'adjustment', 'balance sheet', 'difference', 'name'], ...rows],
      [1, 2, 3, 4],
    ),
    ok
      ? '\nthe totals tie to the balance sheet'
      : "\nthe totals DIFFER from the balance sheet: other programs may have accounts with these codes; if not, run 'evenkeel day check'",
  ].join('\n');
}
