import { type Day, isAmbiguousZone } from '../../bank/basics/dates.ts';
import type { Ledger } from '../../client/index.ts';
import type { CompareOptions } from '../../tools/migrate/compare/compare.ts';
import { DayEnds, dayOfNumber } from '../../tools/migrate/compare/days.ts';
import { MisuseError, misuseOnError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseId, parseWhole } from '../../tools/terminal/parse.ts';
import type { ConnectionFlags } from '../cluster/connect.ts';
import type { CsvFlags } from '../options/csv.ts';

export interface CompareFlags extends ConnectionFlags, CsvFlags {
  readonly ledger: string;
  readonly accountColumn: string;
  readonly balanceColumn: string;
  readonly sideColumn?: string;
  readonly debitColumn?: string;
  readonly creditColumn?: string;
  readonly dayColumn: string;
  readonly day?: string;
  readonly currencyColumn?: string;
  readonly minorUnits?: true;
  readonly positive: 'credit' | 'debit';
  readonly numberIn: CompareOptions['numberIn'];
  readonly code?: string;
  readonly accounts?: string;
  readonly listedOnly?: true;
  readonly timeZone: string;
  readonly dayEnds: string;
  readonly dayBy: CompareOptions['dayBy'];
  readonly tolerance: string;
}

/** The value of `--day` that compares with the ledger's current balances. */
export const NOW = 'now';
const MINUTES_PER_DAY = 1_440;

export function checkColumns({
  debitColumn,
  creditColumn,
}: Pick<CompareFlags, 'debitColumn' | 'creditColumn'>): void {
  if ((debitColumn === undefined) !== (creditColumn === undefined))
    throw new MisuseError('give both --debit-column and --credit-column, or --balance-column');
  if (debitColumn !== undefined && debitColumn.toLowerCase() === creditColumn?.toLowerCase())
    throw new MisuseError('--debit-column and --credit-column name the same column');
}

export function parseDayFlag(text: string, today: Day): Day {
  if (text === NOW) return today;
  const day = /^\d{4}(-?)\d\d\1\d\d$/.test(text) ? dayOfNumber(+text.replaceAll('-', '')) : null;
  if (day === null)
    throw new MisuseError(`--day takes a day such as 2026-01-31, or ${NOW}, got '${text}'`);
  return day;
}

export function parseDayEnds({
  timeZone,
  dayEnds,
}: Pick<CompareFlags, 'timeZone' | 'dayEnds'>): DayEnds {
  const [, hours, minutes, nextDay] = /^(\d\d?):([0-5]\d)(\+1)?$/.exec(dayEnds) ?? [];
  const ofDay = Number(hours) * 60 + Number(minutes);
  // 00:00 means the midnight that ends the day, not the one that begins it.
  const end = ofDay + (nextDay !== undefined || ofDay === 0 ? MINUTES_PER_DAY : 0);
  if (!(ofDay <= MINUTES_PER_DAY && end < 2 * MINUTES_PER_DAY)) {
    const forms = "18:00, 24:00, or 02:00+1 for the next day's morning";
    throw new MisuseError(`--day-ends takes a time such as ${forms}, got '${dayEnds}'`);
  }
  const text = `--time-zone takes a name such as Europe/Prague, or +08:00, got '${timeZone}'`;
  if (isAmbiguousZone(timeZone))
    throw new MisuseError(`${text}: such an abbreviation may stand for several zones`);
  try {
    return new DayEnds(timeZone, end);
  } catch (cause) {
    throw new MisuseError(text, { cause });
  }
}

/**
 * Parses `--accounts`, such as `1000-1999,5000`, into a predicate on account numbers. Without the
 * option, every number matches.
 */
export function parseAccounts(text: string | undefined): (account: bigint) => boolean {
  if (text === undefined) return () => true;
  const ranges = text.split(',').map((range) => {
    const ends = range.split('-').map((end) => parseId('--accounts', end.trim()));
    if (ends.length <= 2 && ends[0]! <= ends.at(-1)!) return [ends[0]!, ends.at(-1)!] as const;
    throw new MisuseError(`--accounts takes ranges such as 1000-1999,5000, got '${range}'`);
  });
  return (account) => ranges.some(([first, last]) => account >= first && account <= last);
}

export function parseCodes(text: string | undefined): number[] {
  return [...new Set(text?.split(',').map((code) => parseWhole('--code', code.trim(), 65_535, 1)))];
}

export function parseTolerance(text: string, ledger: Ledger): bigint {
  return misuseOnError('--tolerance', () => parseAmount(text, ledger));
}
