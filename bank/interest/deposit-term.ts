// A term deposit's renewal needs no booking of its own. Each term's days follow from the first
// term, and its rate from the product's terms. So the daily interest accrual and all readers agree,
// however late end-of-day processing runs.
import { type Day, partsOf } from '../basics/dates.ts';
import { type DueTiming, dueDay, indexOn } from './periods.ts';

/**
 * What a term deposit renews: principal and interest, or principal only. Accounts store the index,
 * so never reorder them.
 */
export const RENEWALS = ['all', 'principal'] as const;
export type Renewal = (typeof RENEWALS)[number];

/** The terms with which a deposit was opened. */
export interface DepositContract {
  readonly product: number;
  /** The first day that earns interest in this system. */
  readonly firstDay: Day;
  /** For an imported deposit only: the day on which it, or its term, began in the other system. */
  readonly start?: Day;
  /** For an imported deposit only: its first term here was a renewal, and so has days of grace. */
  readonly wasRenewed?: true;
  /** For an imported deposit only: its interest or its maturity fell due by `firstDay`. */
  readonly isDueAtImport?: true;
  /**
   * End of the first term, or null for savings. A deposit that does not renew earns nothing from
   * this day on, and is paid out.
   */
  readonly maturity: Day | null;
  /** Fixed yearly rate of the first term, in millionths, or null to follow the product's rates. */
  readonly fixedRate: number | null;
  readonly renew?: Renewal;
}

/**
 * One term of a deposit. A renewing deposit has a series of them. Savings have a single one, with a
 * null `maturity`.
 */
export interface DepositTerm {
  readonly start: Day;
  readonly maturity: Day | null;
  readonly isRenewed: boolean;
  /**
   * For renewing terms of whole months: the day of the month on which they end. A shorter month
   * uses its last day.
   */
  readonly dayOfMonth?: number;
}

/**
 * Returns the deposit's term that contains `day`. If it renews, a maturity day is the first day of
 * the next term.
 */
export function termOn(contract: DepositContract, day: Day): DepositTerm {
  const { firstDay, start = firstDay, maturity, renew } = contract;
  if (maturity === null || renew === undefined) return { start, maturity, isRenewed: false };
  const timing = renewalsOf(start, maturity);
  const index = Math.max(0, indexOn(timing, day));
  return {
    start: dueDay(timing, index),
    maturity: dueDay(timing, index + 1),
    isRenewed: index > 0,
    ...(timing.dayOfMonth !== undefined && { dayOfMonth: timing.dayOfMonth }),
  };
}

/**
 * Returns the series of maturity days of a renewing deposit, given its first term. A term of whole
 * months renews for as many months, and any other for as many days.
 */
function renewalsOf(start: Day, maturity: Day): DueTiming {
  const [from, to] = [partsOf(start), partsOf(maturity)];
  const every = (to.year - from.year) * 12 + to.month - from.month;
  const dayOfMonth = Math.max(from.date, to.date);
  const monthly: DueTiming = { start, count: 0, every, step: 'months', dayOfMonth };
  if (dueDay(monthly, 0) === start && dueDay(monthly, 1) === maturity) return monthly;
  return { start, count: 0, every: maturity - start, step: 'days' };
}
