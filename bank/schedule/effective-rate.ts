import type { Day } from '../basics/dates.ts';
import { refuse } from '../basics/error.ts';
import { partsBetween, YEAR_PARTS } from '../interest/day-count.ts';
import { dueDay, indexOn, type Timing } from '../interest/periods.ts';

/**
 * Iterations of the bisection for the effective rate. Enough to reach the precision of a double.
 */
const HALVINGS = 80;
/** Upper bound of the bisection, as ln(1 + effective rate). */
const GROWTH_MAX = 20;

/**
 * Returns the annual percentage rate of charge (APRC) of Directive 2008/48/EC, Annex I, as a
 * fraction. The borrower gets `received` on the start day, and makes one of `payments` on each due
 * day.
 */
export function effectiveRateOf(
  timing: Timing,
  received: bigint,
  payments: readonly { readonly due: Day; readonly amount: bigint }[],
): number {
  const years = payments.map(({ due }, i) => yearsUntil(timing, i + 1, due));
  const worthAt = (growth: number) =>
    payments.reduce(
      (sum, { amount }, i) => sum + Number(amount) * Math.exp(-growth * years[i]!),
      0,
    );
  if (worthAt(GROWTH_MAX) > Number(received))
    refuse('fee', 'the fees make an effective rate of over 48 billion per cent; check them');
  let [low, high] = [0, GROWTH_MAX];
  for (let i = 0; i < HALVINGS; i += 1) {
    const middle = (low + high) / 2;
    if (worthAt(middle) > Number(received)) low = middle;
    else high = middle;
  }
  return Math.expm1(low);
}

/**
 * Returns the time in years from the payout to `due`, the due day of instalment number `periods`,
 * as Directive 2008/48/EC counts it. A year has 12 equal months, 52 weeks, or 365 or 366 days.
 * Whole years, months or weeks are counted back from the due day, and the remaining days are a
 * fraction of the year that ends with them.
 */
function yearsUntil(timing: Timing, periods: number, due: Day): number {
  const { start, every, step, firstDue } = timing;
  if (step === 'days' && every % 7 !== 0) {
    const term = { start, end: due, months: 0, isLast: false };
    return partsBetween('ACT/ACT', term, start, due) / YEAR_PARTS;
  }
  const [unit, inYear] = step === 'days' ? [7, 52] : every % 12 === 0 ? [12, 1] : [1, 12];
  if (firstDue === undefined) return (periods * every) / unit / inYear;
  const units = { ...timing, every: unit };
  const first = indexOn(units, start - 1) + 1;
  const end = dueDay(units, first);
  const yearDays = end - dueDay({ start: end, count: 0, every: 12, step: 'months' }, -1);
  return (1 - first + ((periods - 1) * every) / unit) / inYear + (end - start) / yearDays;
}
