import type { Day } from '../basics/dates.ts';
import type { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Present } from '../institution/institution.ts';
import { chargeThrough, isRefusal } from '../loans/charge.ts';
import type { Loan } from '../loans/loan.ts';
import { type Uncharged, unchargedOf } from '../loans/uncharged.ts';
import type { Turns } from './pace.ts';

/**
 * A batch waits for three answers in turn, so another must be under way to keep the servers busy. More
 * would only stand in the same queues as the customers.
 */
export const BATCHES_AT_ONCE = 2;
/** A server reads a batch's statements in one go, and its customers wait meanwhile. */
export const LOANS_A_BATCH = 128;

/** Counts what came of the loans that needed work. */
export class Outcomes {
  /** These were booked here, and not by another runner. */
  charges = 0;
  /** The ledger has refused the charges of so many loans. */
  readonly refusals = { count: 0, first: '' };

  refuse({ party, number }: Loan, { message }: BankError): void {
    this.refusals.count += 1;
    this.refusals.first ||= `borrower ${party}${number === 0 ? '' : `, loan ${number}`}: ${message}`;
  }
}

/** Charges credit lines through a day, in batches of one unit each, while further ones are being found. */
export class Charging {
  readonly outcomes = new Outcomes();
  readonly #day: Day;
  readonly #present: Present;
  readonly #turns: Turns | undefined;
  readonly #gathered = new Map<number, Loan[]>();
  readonly #underWay = new Set<Promise<void>>();
  readonly #errors: unknown[] = [];

  constructor(day: Day, present: Present, turns?: Turns) {
    this.#day = day;
    this.#present = present;
    this.#turns = turns;
  }

  /** Waits while enough is under way, and rejects if an earlier batch has failed. */
  async add(loans: readonly Loan[]): Promise<void> {
    for (const loan of loans) {
      const { unit } = loan;
      const batch = this.#gathered.get(unit) ?? [];
      this.#gathered.set(unit, batch);
      if (batch.push(loan) < LOANS_A_BATCH) continue;
      this.#gathered.delete(unit);
      await this.#begin(batch);
    }
  }

  /** Charges the rest. All that was added is done when this resolves. */
  async finish(): Promise<void> {
    for (const batch of this.#gathered.values()) await this.#begin(batch);
    await Promise.all(this.#underWay);
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  async #begin(batch: readonly Loan[]): Promise<void> {
    await this.#turns?.wait(batch.length);
    while (this.#underWay.size >= BATCHES_AT_ONCE) await Promise.race(this.#underWay);
    if (this.#errors.length > 0) throw this.#errors[0];
    const charged: Promise<void> = unchargedOf(batch, this.#present.today)
      .then((all) => inParallel(all, all.length, (one) => this.#charge(one)))
      .catch((error: unknown) => void this.#errors.push(error))
      .finally(() => this.#underWay.delete(charged));
    this.#underWay.add(charged);
  }

  async #charge(uncharged: Uncharged): Promise<void> {
    try {
      const count = await chargeThrough(uncharged, this.#day, this.#present);
      this.outcomes.charges += count;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.outcomes.refuse(uncharged.loan, error);
    }
  }
}
