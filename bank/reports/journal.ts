import { CLEARING } from '../basics/chart.ts';
import { type Day, daysFrom, firstOfMonth, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { isInterestBooked } from '../days/totals.ts';
import { type CodeClass, chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { type Balances, balancesAfter, combined } from './balances.ts';
import { withOverdrawn } from './overdrawn.ts';
import { closedDay } from './reports.ts';
import { notWorked, yearEndsOf } from './year-end.ts';

/** Amounts are in minor units, and debits are positive. `opening` and `change` add up to `closing`. */
export interface JournalLine {
  readonly day: Day;
  /** A `year_end` line has what was taken to retained earnings, and comes before the `day` line of its code. */
  readonly kind: 'day' | 'year_end';
  /** Code 0 has what was on its way between units. */
  readonly code: number;
  readonly name: string;
  readonly class: CodeClass | null;
  readonly opening: bigint;
  readonly change: bigint;
  readonly closing: bigint;
}

export interface Journal {
  /** Both days are included. */
  readonly from: Day;
  readonly to: Day;
  /** These ascend by day. A code whose three amounts are 0 has none. A day's changes add up to 0. */
  readonly lines: readonly JournalLine[];
}

export const JOURNAL_DAYS_MAX = 366;
const DAYS_AT_ONCE = 8;

/**
 * Gives each day's balances by code, for the general ledger. By default it ends with the last closed day,
 * and begins with that day's month. Rejects with `day_not_closed`, and with `day_not_worked` while a
 * figure could still change.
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
  const balances = new Map<Day, Balances>();
  await inParallel(daysFrom(from - 1, to), DAYS_AT_ONCE, async (day) => {
    const net = await balancesAfter(institution, day);
    balances.set(day, await withOverdrawn(institution, chart, day, net, { ifLent: true }));
  });
  const linesOf = (
    day: Day,
    kind: JournalLine['kind'],
    before: Balances,
    after: Balances,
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
