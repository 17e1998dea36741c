import { max, sum } from '../basics/bigint.ts';
import { type Day, daysFrom } from '../basics/dates.ts';
import type { PrincipalHistory } from '../interest/accrual.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { NO_SHIFTS, type ValueShifts } from '../interest/value-shifts.ts';

/** An overdraft's position at the end of `day`, which applies until the next record. */
export interface OverdraftUse {
  readonly day: Day;
  /** The overdrawn amount, in minor units. */
  readonly amount: bigint;
  /** The part of `amount` that is beyond the limit. */
  readonly excess: bigint;
}

const UNUSED = { amount: 0n, excess: 0n };

/**
 * An overdraft's principal by day. The daily accruals go by what was booked, so that closed days
 * never change. The customer's interest and arrears also count the corrections of value dates.
 */
export class OverdraftHistory {
  /** The recorded positions, ascending by day. */
  readonly uses: readonly OverdraftUse[];
  readonly corrections: ValueShifts;

  constructor(uses: readonly OverdraftUse[], corrections = NO_SHIFTS) {
    this.uses = uses;
    this.corrections = corrections;
  }

  bookedOn(day: Day): Omit<OverdraftUse, 'day'> {
    return this.uses.findLast((one) => one.day <= day) ?? UNUSED;
  }

  /** Returns the amount on which the customer pays interest for `day`. */
  owedOn(day: Day): bigint {
    return max(0n, this.bookedOn(day).amount - this.#creditedOn(day));
  }

  /** Whether the account was beyond its limit at the end of `day`, going by value dates. */
  isOverLimitOn(day: Day): boolean {
    return this.bookedOn(day).excess > max(0n, this.#creditedOn(day));
  }

  /** Whether the account is so far past due at the end of `day` that its interest is no income. */
  isNonAccrualOn(day: Day, terms: readonly Terms[], product: number): boolean {
    const days = termsOn(terms, product, day)?.late?.nonAccrualDays ?? 0;
    const isWithin = this.uses.some(
      (one) => one.excess === 0n && one.day > day - days && one.day <= day,
    );
    return days > 0 && !isWithin && this.bookedOn(day - days).excess > 0n;
  }

  /** Returns the amount on which the product's daily total accrues interest for `day`. */
  accruingOn(day: Day, terms: readonly Terms[], product: number): bigint {
    return this.isNonAccrualOn(day, terms, product) ? 0n : this.bookedOn(day).amount;
  }

  /** Returns the money that has a value date by `day`, but was booked later. */
  #creditedOn(day: Day): bigint {
    return sum(this.corrections.shifts.map((one) => (one.day <= day ? one.amount : 0n)));
  }
}

/** Turns an amount for each day from `first` to `last` into a history of changes. */
export function principalOver(
  first: Day,
  last: Day,
  amountOn: (day: Day) => bigint,
): PrincipalHistory {
  const amounts = daysFrom(first, last).map(amountOn);
  const movements = amounts.flatMap((amount, i) => {
    const change = amount - (amounts[i - 1] ?? 0n);
    return change === 0n ? [] : { day: first + i, countsFrom: first + i, amount: change };
  });
  return { opening: 0n, movements };
}
