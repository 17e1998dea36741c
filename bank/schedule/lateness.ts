import { min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { LateRules } from '../interest/terms.ts';
import type { ExactInterest } from './exact.ts';

/**
 * Amounts of fees and of interest, the two debts that are income for the lender. Penalty interest
 * counts as fees.
 */
export type Earnings = Record<'fees' | 'interest', bigint>;

/**
 * Counters for an instalment loan's arrears: the late charges, and the income in suspense
 * (non-accrual).
 */
export class Lateness {
  /** Total of the penalty interest and late fees charged, in minor units. */
  charged = 0n;
  /**
   * The product's late fee, penalty rate and non-accrual threshold in force, or undefined if it has
   * none.
   */
  terms: LateRules | undefined;
  /**
   * First day on which penalty interest can accrue: the day on which the loan was imported from
   * another system, otherwise 0.
   */
  firstDay: Day = 0;
  readonly #exact: ExactInterest;
  /** Unrounded penalty interest of the current spell of arrears, in fractions of a minor unit. */
  #exactPenalty = 0n;
  readonly #exactSuspended: Earnings = { fees: 0n, interest: 0n };

  constructor(exact: ExactInterest) {
    this.#exact = exact;
  }

  get suspended(): Earnings {
    const { fees, interest } = this.#exactSuspended;
    return { fees: this.#exact.round(fees), interest: this.#exact.round(interest) };
  }

  /**
   * Adds penalty interest in fractions of a minor unit. Returns the minor units to charge, so that
   * a spell of arrears is rounded only once.
   */
  addPenalty(exact: bigint): bigint {
    const before = this.#exact.round(this.#exactPenalty);
    this.#exactPenalty += exact;
    const amount = this.#exact.round(this.#exactPenalty) - before;
    this.charged += amount;
    return amount;
  }

  endArrears(): void {
    this.#exactPenalty = 0n;
  }

  suspend(exactInterest: bigint, penalty: bigint): void {
    this.#exactSuspended.interest += exactInterest;
    this.#exactSuspended.fees += penalty * this.#exact.unit;
  }

  /**
   * Caps the suspended amounts at the `unpaid` debts. The oldest debts are paid first, so suspended
   * ones are paid last.
   */
  limitTo(unpaid: Earnings): void {
    for (const debt of ['fees', 'interest'] as const)
      this.#exactSuspended[debt] = min(this.#exactSuspended[debt], unpaid[debt] * this.#exact.unit);
  }
}
