import { CLEARING } from '../basics/chart.ts';
import { DAY_MS, type Day, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { isInterestBooked } from '../days/totals.ts';
import { type Chart, type CodeClass, chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { balancesAfter, type CodeBalances, combined } from './balances.ts';
import { withOverdrawn } from './overdrawn.ts';
import { yearEndsOf } from './year-end.ts';

export interface ReportLine {
  /**
   * What the line shows:
   * - `code`, `unclassified`: one account code, with or without a class in the chart of accounts;
   * - `between_units`: cross-unit transfers that were booked on only one side at the cut-off;
   * - `memo_difference`: the net amount booked between off-balance-sheet and other accounts;
   * - `earlier_results`, `result`: the profit or loss of earlier years, and of this year.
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
  /**
   * The amount in minor units, positive on the section's normal side (debit for assets, credit for
   * liabilities).
   */
  readonly amount: bigint;
}

/**
 * A section of a financial report with its total. Account codes are in ascending order, and those
 * with an amount of 0 are left out.
 */
export interface ReportSection {
  readonly lines: readonly ReportLine[];
  readonly total: bigint;
}

/**
 * The balance sheet at the end of a closed day. Total `assets` equal `liabilities` plus `equity`.
 */
export interface BalanceSheet {
  readonly day: Day;
  /**
   * False while the report is provisional, because end-of-day processing (`day run`) has not booked
   * all its interest.
   */
  readonly isInterestBooked: boolean;
  readonly assets: ReportSection;
  readonly liabilities: ReportSection;
  /**
   * The equity accounts, followed by the results of earlier years and of the current calendar year.
   */
  readonly equity: ReportSection;
  /** Memo accounts, which are off the balance sheet. Debits are positive. */
  readonly memo: ReportSection;
}

export interface ProfitAndLoss {
  /** The first day of the period. Both `from` and `to` are inclusive. */
  readonly from: Day;
  readonly to: Day;
  /**
   * False while the report is provisional, because end-of-day processing (`day run`) has not booked
   * all its interest.
   */
  readonly isInterestBooked: boolean;
  readonly income: ReportSection;
  readonly expenses: ReportSection;
  /** Income minus expenses, in minor units. */
  readonly result: bigint;
  /**
   * Changes on account codes that the chart of accounts doesn't classify, which `result` leaves
   * out. Credits are positive.
   */
  readonly unclassified: ReportSection;
}

const [DEBIT, CREDIT] = [1n, -1n];

/**
 * Returns the balance sheet at the end of a closed day, by default the last. Rejects with
 * `day_not_closed`.
 */
export async function balanceSheet(institution: Institution, wanted?: Day): Promise<BalanceSheet> {
  const day = await closedDay(institution, 'day', wanted);
  const { chart, changes, after: net, ...known } = await read(institution, startOfYear(day), day);
  const after = await withOverdrawn(institution, chart, day, net);
  const memo = sectionOf(linesOf(chart, after, 'memo', DEBIT));
  // An unclassified amount is an asset if it is a debit balance, and a liability otherwise.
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
 * Returns the profit and loss account for a range of closed days. `to` defaults to the last closed
 * day, and `from` to 1 January of its year, but never precedes the institution's first day. Rejects
 * with `day_not_closed`.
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
  wanted: Day | undefined,
): Promise<Day> {
  const last = (await institution.today()) - 1;
  const { firstDay } = institution;
  const day = wanted ?? last;
  if (day >= firstDay && day <= last) return day;
  throw new BankError(
    'day_not_closed',
    last < firstDay
      ? `${field}: no day is closed yet; 'evenkeel day close' closes one`
      : `${field}: ${formatDay(day)} is not closed; take a day from ${formatDay(firstDay)} to ${formatDay(last)}`,
  );
}

/**
 * Reads the chart of accounts, the balances after `to`, and their `changes` since `from`, excluding
 * year-end transfers to retained earnings.
 */
async function read(institution: Institution, from: Day, to: Day) {
  // Check this first, so that totals booked meanwhile are never reported as included when they are
  // not.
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

/**
 * Returns the report lines of one class of accounts, or of the codes missing from the chart if
 * `codeClass` is undefined. `side` is 1 to show debits as positive, and -1 for credits.
 */
function linesOf(
  chart: Chart,
  balances: CodeBalances,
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

function resultOf(chart: Chart, balances: CodeBalances): bigint {
  const classes = ['income', 'expense'] as const;
  return sectionOf(classes.flatMap((one) => linesOf(chart, balances, one, CREDIT))).total;
}
