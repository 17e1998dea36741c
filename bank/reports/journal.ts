import { CLEARING } from '../basics/chart.ts';
import { type Day, daysFrom, firstOfMonth, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { isInterestBooked } from '../days/totals.ts';
import { type CodeClass, chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { balancesAfter, type CodeBalances, combined } from './balances.ts';
import { withOverdrawn } from './overdrawn.ts';
import { closedDay } from './reports.ts';
import { notWorked, yearEndsOf } from './year-end.ts';

/**
 * One account code's movement on one day. Amounts are in minor units, debits are positive, and
 * `opening + change = closing`.
 */
export interface JournalLine {
  readonly day: Day;
  /**
   * `day` for the day's ordinary movement. `year_end` for the amount moved to retained earnings,
   * which precedes the code's `day` line.
   */
  readonly kind: 'day' | 'year_end';
  /**
   * The account code. Code 0 holds the amounts of cross-unit transfers that were booked on only one
   * side at the cut-off.
   */
  readonly code: number;
  readonly name: string;
  readonly class: CodeClass | null;
  readonly opening: bigint;
  readonly change: bigint;
  readonly closing: bigint;
}

export interface Journal {
  /** The first day of the period. Both `from` and `to` are inclusive. */
  readonly from: Day;
  readonly to: Day;
  /**
   * The lines in order of day. An account code has no line if its opening balance, change and
   * closing balance are all 0. Each day's changes add up to 0.
   */
  readonly lines: readonly JournalLine[];
}

export const JOURNAL_DAYS_MAX = 366;
const DAYS_AT_ONCE = 8;

/**
 * Returns each day's opening balance, change and closing balance by account code, for export to a
 * general ledger. `to` defaults to the last closed day, and `from` to the 1st of its month. Rejects
 * with `day_not_closed`, or with `day_not_worked` while the last day's interest is not booked.
 */
export async function journal(
  institution: Institution,
  period: { readonly from?: Day | undefined; readonly to?: Day | undefined } = {},
): Promise<Journal> {
  const to = await closedDay(institution, 'to', period.to);
  const { year, month } = partsOf(to);
  const from = Math.max(period.from ?? firstOfMonth(year, month), institution.firstDay);
  if (from > to || to - from >= JOURNAL_DAYS_MAX)
    throw new BankError(
      'bad_input',
      `from: a journal has 1 to ${JOURNAL_DAYS_MAX} days; take a day from ${formatDay(Math.max(institution.firstDay, to - JOURNAL_DAYS_MAX + 1))} to ${formatDay(to)}`,
    );
  if (!(await isInterestBooked(institution, to))) throw notWorked('to', to);
  const [chart, ends] = await Promise.all([chartOf(institution), yearEndsOf(institution)]);
  const balances = new Map<Day, CodeBalances>();
  await inParallel(daysFrom(from - 1, to), DAYS_AT_ONCE, async (day) => {
    const net = await balancesAfter(institution, day);
    balances.set(day, await withOverdrawn(institution, chart, day, net, { ifLent: true }));
  });
  const linesOf = (
    day: Day,
    kind: JournalLine['kind'],
    before: CodeBalances,
    after: CodeBalances,
  ): JournalLine[] =>
    [...combined(after, -1n, before)]
      .sort(([a], [b]) => a - b)
      .flatMap(([code, change]) => {
        const opening = before.get(code) ?? 0n;
        if (change === 0n && (opening === 0n || kind === 'year_end')) return [];
        const name = code === CLEARING ? 'Money between units' : (chart.get(code)?.name ?? '');
        return {
          day,
          kind,
          code,
          name,
          class: chart.get(code)?.class ?? null,
          opening,
          change,
          closing: opening + change,
        };
      });
  const lines = daysFrom(from, to).flatMap((day) => {
    const before = balances.get(day - 1)!;
    const begun = ends.reduce(
      (all, one) => (one.bookedOn === day ? combined(all, 1n, one.changes) : all),
      before,
    );
    return [
      ...linesOf(day, 'year_end', before, begun),
      ...linesOf(day, 'day', begun, balances.get(day)!),
    ];
  });
  return { from, to, lines };
}
