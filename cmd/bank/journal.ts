import { type Command, Option } from 'commander';
import { formatDay, type Institution, type Journal, journal } from '../../bank/index.ts';
import { currencyOf, formatAmount } from '../../client/index.ts';
import { parseMonth } from '../../tools/statements/calendar.ts';
import { csvText } from '../../tools/terminal/csv.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { cellText } from '../../tools/terminal/text.ts';
import {
  forInstitution,
  type InstitutionFlags,
  moneyText,
  optionalDay,
  reportJson,
  withInstitution,
} from './institutions.ts';

interface Flags extends InstitutionFlags {
  readonly from?: string;
  readonly to?: string;
  readonly month?: string;
  readonly csv?: true;
}

/**
 * Columns of `report journal --csv`. Programs rely on the order, so append new columns at the end.
 */
const COLUMNS = [
  'day',
  'kind',
  'code',
  'name',
  'class',
  'currency',
  'opening',
  'change',
  'closing',
];

export function addJournal(report: Command): void {
  withInstitution(
    report
      .command('journal')
      .option('--from <date>', "the first day (default: the start of the last day's month)")
      .option('--to <date>', 'the last day (default: the last closed one)')
      .addOption(
        new Option('--month <month>', 'all days of a month, such as 2026-01').conflicts([
          'from',
          'to',
        ]),
      )
      .addOption(new Option('--csv', 'print CSV').conflicts('json')),
  ).action((flags: Flags) => {
    const [from, to] =
      flags.month === undefined
        ? [optionalDay('--from', flags.from), optionalDay('--to', flags.to)]
        : parseMonth(flags.month);
    return forInstitution(flags, async (institution) => {
      const found = await journal(institution, { from, to });
      await printing((signal) => print(institution, found, flags, signal));
    });
  });
}

async function print(
  institution: Institution,
  { from, to, lines }: Journal,
  flags: Flags,
  signal: AbortSignal,
): Promise<void> {
  const { ledger } = institution;
  const currency = currencyOf(ledger);
  const rows = lines.map((line) => ({ ...line, day: formatDay(line.day) }));
  const period = { from: formatDay(from), to: formatDay(to) };
  if (flags.json)
    return printLine(toJson(reportJson(institution, { ...period, lines: rows })), signal);
  if (flags.csv) {
    await printLine(COLUMNS.join(), signal);
    for (const { day, kind, code, name, opening, change, closing, ...row } of rows) {
      const amounts = [opening, change, closing].map((minor) => formatAmount(minor, ledger.scale));
      await printLine(
        [day, kind, code, csvText(name), row.class ?? '', csvText(currency), ...amounts].join(),
        signal,
      );
    }
    return;
  }
  await printLine(
    `${ledger.currency}: journal from ${period.from} to ${period.to}; debits are positive\n`,
    signal,
  );
  async function* cells(): AsyncGenerator<string[]> {
    for (const { day, kind, code, name, opening, change, closing } of rows) {
      const amounts = [opening, change, closing].map((minor) => moneyText(institution, minor));
      yield [
        day,
        `${code}`,
        ...amounts,
        `${cellText(name)}${kind === 'year_end' ? ' (year end)' : ''}`,
      ];
    }
  }
  await printTable(
    ['day', 'code', 'opening', 'change', 'closing', 'name'],
    cells(),
    signal,
    [2, 3, 4],
  );
}
