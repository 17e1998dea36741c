import { partsOf } from '../../bank/basics/dates.ts';
import { type Day, formatDay, type Institution, Loan, parseCharter } from '../../bank/index.ts';
import { BACKDATED_DAYS_MAX } from '../../bank/institution/calendar.ts';

/**
 * Size of a `bench day` run. All loans and their due dates derive from it, so each thread can
 * compute them on its own.
 */
export interface DayPlan {
  readonly borrowers: number;
  /** Number of borrowers whose interest is due in each round. No borrower is due in two rounds. */
  readonly due: number;
  readonly rounds: number;
}

/**
 * Maximum number of rounds: each takes 2 business days, and all due dates must be in the first
 * month.
 */
export const ROUNDS_MAX = 13;

const PRODUCT = 1;
const MARGINS = 61;
/** Difference between adjacent interest margins: 0.05 %, in millionths. */
const MARGIN_STEP = 500;
/**
 * Day of the month on which the institution opens. No round charges the loans that are due on this
 * date.
 */
const FIRST_DATE = 1;

/**
 * Returns the charter of a bank that can run through `days` business days without reaching `today`.
 * It starts as late as possible, on the 1st of a month, because ids are derived from days and
 * should be recent.
 */
export function charterOf(days: number, today: Day) {
  const latest = today - days - BACKDATED_DAYS_MAX;
  const from = formatDay(latest - partsOf(latest).date + FIRST_DATE);
  return parseCharter({
    name: 'minibank-CNY',
    ledger: 7001,
    scale: 2,
    timeZone: 'UTC',
    firstDay: from,
    terms: [{ product: PRODUCT, from, rate: '8.25%', dayCount: 'ACT/360' }],
  });
}

/** Returns the credit line of a borrower, counted from 0, without reading the ledger. */
export function loanOf(institution: Institution, plan: DayPlan, borrower: number): Loan {
  return new Loan(institution, BigInt(borrower + 1), {
    product: PRODUCT,
    margin: (borrower % MARGINS) * MARGIN_STEP,
    dueDate: dueDateOf(plan, borrower),
    firstDay: institution.firstDay,
  });
}

/**
 * Returns the day of the month on which a borrower's interest is due. The borrowers form `due`
 * contiguous groups, and each round charges one from each group on its second day, so that the
 * charges are scattered over the books.
 */
function dueDateOf({ borrowers, due, rounds }: DayPlan, borrower: number): number {
  const group = Math.floor((borrower * due) / borrowers);
  const offset = borrower - Math.ceil((group * borrowers) / due);
  return offset < rounds ? FIRST_DATE + 2 * (offset + 1) : FIRST_DATE;
}
