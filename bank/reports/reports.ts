import { CLEARING } from '../basics/chart.ts';
import { DAY_MS, type Day, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { isInterestBooked } from '../days/totals.ts';
import { type Chart, type CodeClass, chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { type Balances, balancesAfter, combined } from './balances.ts';
import { withOverdrawn } from './overdrawn.ts';
import { yearEndsOf } from './year-end.ts';

export interface ReportLine {
  /**
   * Only `code` and `unclassified` lines have a code. `memo_difference` is what was booked between memo
   * accounts and others.
   */
  readonly kind:
    | 'code'
    | 'unclassified'
    | 'between_units'
    | 'memo_difference'
    | 'earlier_results'
    | 'result';
  readonly code: number | null;
  readonly name: string;
  /** In minor units, and positive on the section's usual side. */
  readonly amount: bigint;
}

/** Codes ascend, and those with an amount of 0 are left out. */
export interface ReportSection {
  readonly lines: readonly ReportLine[];
  readonly total: bigint;
}

/** The total of `assets` is that of `liabilities` and `equity` together. */
export interface BalanceSheet {
  readonly day: Day;
  /** False while the report lacks interest that `day run` has yet to book. */
  readonly isInterestBooked: boolean;
  readonly assets: ReportSection;
  readonly liabilities: ReportSection;
  /** It ends with the results of earlier years and of the calendar year. */
  readonly equity: ReportSection;
  /** These are off the balance sheet. Debits are positive. */
  readonly memo: ReportSection;
}

export interface ProfitAndLoss {
  /** Both days are included. */
  readonly from: Day;
  readonly to: Day;
  /** False while the report lacks interest that `day run` has yet to book. */
  readonly isInterestBooked: boolean;
  readonly income: ReportSection;
  readonly expenses: ReportSection;
  /** Income less expenses. */
  readonly result: bigint;
  /** The changes of codes without a class, which the result leaves out. Credits are positive. */
  readonly unclassified: ReportSection;
}

const [DEBIT, CREDIT] = [1n, -1n];

/** Gives the balance sheet at the end of a closed day, by default the last. Rejects with `day_not_closed`. */
export async function balanceSheet(institution: Institution, asked?: Day): Promise<BalanceSheet> {
  const day = await closedDay(institution, 'day', asked);
  const { chart, changes, after: net, ...known } = await read(institution, startOfYear(day), day);
  const after = await withOverdrawn(institution, chart, day, net);
  const memo = sectionOf(linesOf(chart, after, 'memo', DEBIT));
  // What has no class is an asset if it has a debit balance, and a liability otherwise.
  const others = [
    ...linesOf(chart, after, undefined, DEBIT),
    line('between_units', 'Money between units', after.get(CLEARING) ?? 0n),
    line('memo_difference', 'Booked against memo accounts', memo.total),
  ];
  const on = (side: bigint) =>
    others
      .map((one) => ({ ...one, amount: side * one.amount }))
      .filter(({ amount }) => amount > 0n);
  const earlier = resultOf(chart, after) - resultOf(chart, changes);
  return {
    day,
    ...known,
    assets: sectionOf([...linesOf(chart, after, 'asset', DEBIT), ...on(DEBIT)]),
    liabilities: sectionOf([...linesOf(chart, after, 'liability', CREDIT), ...on(CREDIT)]),
    equity: sectionOf([
      ...linesOf(chart, after, 'equity', CREDIT),
      ...(earlier === 0n ? [] : [line('earlier_results', 'Results of earlier years', earlier)]),
      line('result', 'Result of the year', resultOf(chart, changes)),
    ]),
    memo,
  };
}

/**
 * Gives the profit and loss account of closed days. By default it ends with the last one, and begins
 * with that day's calendar year. It never begins before the first day. Rejects with `day_not_closed`.
 */
export async function profitAndLoss(
  institution: Institution,
  period: { readonly from?: Day | undefined; readonly to?: Day | undefined } = {},
): Promise<ProfitAndLoss> {
  const to = await closedDay(institution, 'to', period.to);
  const from = Math.max(period.from ?? startOfYear(to), institution.firstDay);
  if (from > to)
    throw new BankError(
      'bad_input',
      `from: ${formatDay(from)} is after the last day of the report; take ${formatDay(to)} or an earlier day`,
    );
  const { chart, changes, after: _, ...known } = await read(institution, from, to);
  return {
    from,
    to,
    ...known,
    income: sectionOf(linesOf(chart, changes, 'income', CREDIT)),
    expenses: sectionOf(linesOf(chart, changes, 'expense', DEBIT)),
    result: resultOf(chart, changes),
    unclassified: sectionOf(linesOf(chart, changes, undefined, CREDIT)),
  };
}

export async function closedDay(
  institution: Institution,
  field: string,
  asked: Day | undefined,
): Promise<Day> {
  const last = (await institution.today()) - 1;
  const { firstDay } = institution;
  const day = asked ?? last;
  if (day >= firstDay && day <= last) return day;
  throw new BankError(
    'day_not_closed',
    last < firstDay
      ? `${field}: no day is closed yet; 'evenkeel day close' closes one`
      : `${field}: ${formatDay(day)} is not closed; take a day from ${formatDay(firstDay)} to ${formatDay(last)}`,
  );
}

/** `changes` leave out what the end of a year has taken to retained earnings. */
async function read(institution: Institution, from: Day, to: Day) {
  // In this order, so that totals which are booked meanwhile are never claimed and missing.
  const isBooked = await isInterestBooked(institution, to);
  const before = await balancesAfter(institution, from - 1);
  const [after, chart] = await Promise.all([balancesAfter(institution, to), chartOf(institution)]);
  const ends = await yearEndsOf(institution);
  const closings = ends.filter(({ bookedOn }) => bookedOn >= from && bookedOn <= to);
  const changes = closings.reduce(
    (all, one) => combined(all, -1n, one.changes),
    combined(after, -1n, before),
  );
  return { isInterestBooked: isBooked, changes, after, chart };
}

function startOfYear(day: Day): Day {
  return Date.UTC(partsOf(day).year, 0, 1) / DAY_MS;
}

/** Without a class, gives the codes that the chart lacks. */
function linesOf(
  chart: Chart,
  balances: Balances,
  codeClass: CodeClass | undefined,
  side: bigint,
): ReportLine[] {
  return [...balances]
    .filter(
      ([code, balance]) =>
        code !== CLEARING && balance !== 0n && chart.get(code)?.class === codeClass,
    )
    .sort(([a], [b]) => a - b)
    .map(([code, balance]) => ({
      kind: codeClass === undefined ? 'unclassified' : 'code',
      code,
      name: chart.get(code)?.name ?? 'Without a class',
      amount: side * balance,
    }));
}

function line(kind: ReportLine['kind'], name: string, amount: bigint): ReportLine {
  return { kind, code: null, name, amount };
}

function sectionOf(lines: readonly ReportLine[]): ReportSection {
  return { lines, total: lines.reduce((sum, { amount }) => sum + amount, 0n) };
}

function resultOf(chart: Chart, balances: Balances): bigint {
  const classes = ['income', 'expense'] as const;
  return sectionOf(classes.flatMap((one) => linesOf(chart, balances, one, CREDIT))).total;
}
