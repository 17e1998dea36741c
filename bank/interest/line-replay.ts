import { type Day, daysFrom } from '../basics/dates.ts';
import { costOfDays, dueDatesOn, type Pricing, rounded } from './accrual.ts';
import { allocate, DEBTS, type Debt, roundingOn, type Terms, termsOn } from './terms.ts';

/**
 * An event in a credit line's history, on its value date. A draw, fee or interest event raises the
 * matching debt, or lowers it if the amount is negative, as for a waiver.
 */
export interface LineEvent {
  readonly day: Day;
  readonly kind: 'draw' | 'fee' | 'interest' | 'repayment';
  readonly amount: bigint;
}

const DEBT_OF_KIND = { draw: 'principal', fee: 'fees', interest: 'interest' } as const;

/** The outcome of replaying a credit line's events. */
export interface LineReplay {
  /** The principal at the end of each day, starting with the first day of the replay. */
  readonly principals: readonly bigint[];
  /**
   * Total repaid of each debt. Negative interest credited to the current account counts as a
   * negative payment.
   */
  readonly paid: Readonly<Record<Debt, bigint>>;
}

/**
 * Recomputes a credit line from day `first` to `last` as if each event had been booked on its value
 * date. A backdated booking or a reversal posts the difference between the replays with and without
 * it.
 */
export function replayLine(
  terms: readonly Terms[],
  pricing: Pricing,
  events: readonly LineEvent[],
  first: Day,
  last: Day,
): LineReplay {
  const owed = { fees: 0n, interest: 0n, principal: 0n };
  const paid = { ...owed };
  const byDay = Map.groupBy(events, ({ day }) => day);
  let uncharged = 0n;
  const principals = daysFrom(first, last).map((day) => {
    const today = byDay.get(day) ?? [];
    // Treat the last day as a due day, because booking a correction charges interest then too. So
    // both compared replays pay out negative interest.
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
        // What was waived, or paid by another program, may exceed what this replay owes.
        if (owed[debt] >= 0n) continue;
        // The waived fee was already paid in this replay. Take that payment back, so that no
        // repayment counts as having paid a waived fee.
        if (debt === 'fees') paid.fees += owed.fees;
        owed[debt] = 0n;
        continue;
      }
      const split = allocate(
        amount,
        owed,
        termsOn(terms, pricing.product, day)?.repayment ?? DEBTS,
      );
      for (const debt of DEBTS) {
        owed[debt] -= split[debt];
        paid[debt] += split[debt];
      }
    }
    uncharged += owed.principal * costOfDays(terms, pricing, day, day);
    return owed.principal;
  });
  return { principals, paid };
}
