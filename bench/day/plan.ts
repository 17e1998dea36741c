import { partsOf } from '../../bank/basics/dates.ts';
import { type Day, formatDay, type Institution, Loan, parseCharter } from '../../bank/index.ts';
import { BACKDATED_DAYS_MAX } from '../../bank/institution/calendar.ts';

/** The loans and their due days follow from these numbers, so each thread can work them out. */
export interface Plan {
  readonly borrowers: number;
  /** This many borrowers are due in each round. No borrower is due in two rounds. */
  readonly due: number;
  readonly rounds: number;
}

/** A round takes two dates, and all due dates lie in the first month. */
export const ROUNDS_MAX = 13;

const PRODUCT = 1;
const MARGINS = 61;
/** Margins lie 0.05 % apart. */
const MARGIN_STEP = 500;
/** The institution opens on this date of a month, so no round reaches it. */
const FIRST_DATE = 1;

/** Ids are derived from days, so the days are as recent as those of a rehearsal can be. */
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

/** Borrowers are counted from 0. */
export function loanOf(institution: Institution, plan: Plan, borrower: number): Loan {
  return new Loan(institution, BigInt(borrower + 1), {
    product: PRODUCT,
    margin: (borrower % MARGINS) * MARGIN_STEP,
    dueDate: dueDateOf(plan, borrower),
    firstDay: institution.firstDay,
  });
}

/**
 * The borrowers form `due` groups of neighbours, and each round takes one of each group, so that its
 * charges lie all over the books. They are charged by the work of the round's second day.
 */
function dueDateOf({ borrowers, due, rounds }: Plan, borrower: number): number {
  const group = Math.floor((borrower * due) / borrowers);
  const place = borrower - Math.ceil((group * borrowers) / due);
  return place < rounds ? FIRST_DATE + 2 * (place + 1) : FIRST_DATE;
}
