import { type Day, daysFrom } from '../basics/dates.ts';
import { costOfDays, dueDatesOn, type Pricing, rounded } from './accrual.ts';
import { allocate, DEBTS, type Debt, roundingOn, type Terms, termsOn } from './terms.ts';

/** A borrower has done this, or had it done, on a day. Below 0, all but a repayment lower that debt alone. */
export interface LineEvent {
  readonly day: Day;
  readonly kind: 'draw' | 'fee' | 'interest' | 'repayment';
  readonly amount: bigint;
}

const DEBT_OF_KIND = { draw: 'principal', fee: 'fees', interest: 'interest' } as const;

export interface Course {
  /** The principal at the end of each day, from the first one on. */
  readonly principals: readonly bigint[];
  /** Negative interest that went to the current account counts below 0. */
  readonly paid: Readonly<Record<Debt, bigint>>;
}

/** Works out how a loan would have gone if all these events had been booked on their days, in order. */
export function courseOf(
  terms: readonly Terms[],
  pricing: Pricing,
  events: readonly LineEvent[],
  first: Day,
  last: Day,
): Course {
  const owed = { fees: 0n, interest: 0n, principal: 0n };
  const paid = { ...owed };
  const byDay = Map.groupBy(events, ({ day }) => day);
  let uncharged = 0n;
  const principals = daysFrom(first, last).map((day) => {
    const today = byDay.get(day) ?? [];
    // The correction itself charges on the last day, and so pays out negative interest in both courses.
    const isDue = day === last || dueDatesOn(day).includes(pricing.dueDate);
    if (isDue || today.some(({ kind }) => kind === 'repayment' || kind === 'interest')) {
      const charge = rounded(uncharged, roundingOn(terms, pricing.product, day - 1));
      owed.interest += charge.amount;
      uncharged = charge.carried;
      if (owed.interest < 0n) [paid.interest, owed.interest] = [paid.interest + owed.interest, 0n];
    }
    for (const { kind, amount } of today) {
      if (kind !== 'repayment') {
        const debt = DEBT_OF_KIND[kind];
        owed[debt] += amount;
        // What was waived, or paid by another program, may be more than this course owes.
        if (owed[debt] >= 0n) continue;
        // A waiver stays with its fee, which no repayment has paid then.
        if (debt === 'fees') paid.fees += owed.fees;
        owed[debt] = 0n;
        continue;
      }
      const parts = allocate(
        amount,
        owed,
        termsOn(terms, pricing.product, day)?.repayment ?? DEBTS,
      );
      for (const debt of DEBTS) {
        owed[debt] -= parts[debt];
        paid[debt] += parts[debt];
      }
    }
    uncharged += owed.principal * costOfDays(terms, pricing, day, day);
    return owed.principal;
  });
  return { principals, paid };
}
