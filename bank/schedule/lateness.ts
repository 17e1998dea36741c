import { min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { LateRules } from '../interest/terms.ts';
import type { ExactInterest } from './exact.ts';

/** Penalty interest counts among a loan's fees. */
export type Earnings = Record<'fees' | 'interest', bigint>;

/** Keeps count of what a loan's arrears have cost, and of the part of its debts that is no income yet. */
export class Lateness {
  /** Penalty interest and late fees have added this much to the fees, in all. */
  charged = 0n;
  /** The product's terms for arrears that are in force, or undefined if it has none. */
  terms: LateRules | undefined;
  /** First day that can cost penalty interest: the day of an import, otherwise 0. */
  firstDay: Day = 0;
  readonly #exact: ExactInterest;
  /** The present arrears have cost this many parts of penalty interest. */
  #penaltyParts = 0n;
  readonly #suspendedParts: Earnings = { fees: 0n, interest: 0n };

  constructor(exact: ExactInterest) {
    this.#exact = exact;
  }

  get suspended(): Earnings {
    const { fees, interest } = this.#suspendedParts;
    return { fees: this.#exact.round(fees), interest: this.#exact.round(interest) };
  }

  /** Gives the minor units that these parts add. The penalty of one spell of arrears is rounded once. */
  addPenalty(parts: bigint): bigint {
    const before = this.#exact.round(this.#penaltyParts);
    this.#penaltyParts += parts;
    const amount = this.#exact.round(this.#penaltyParts) - before;
    this.charged += amount;
    return amount;
  }

  endArrears(): void {
    this.#penaltyParts = 0n;
  }

  suspend(interestParts: bigint, penalty: bigint): void {
    this.#suspendedParts.interest += interestParts;
    this.#suspendedParts.fees += penalty * this.#exact.unit;
  }

  /** The oldest debts are paid first, so what is suspended goes last. */
  limitTo(unpaid: Earnings): void {
    for (const debt of ['fees', 'interest'] as const)
      this.#suspendedParts[debt] = min(this.#suspendedParts[debt], unpaid[debt] * this.#exact.unit);
  }
}
