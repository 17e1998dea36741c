import { debitBalance, LaterBorrowerCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { readPricings } from '../instalments/accruals.ts';
import { collect, withFunds } from '../instalments/collect.ts';
import type { Institution, Present } from '../institution/institution.ts';
import type { Pricing } from '../interest/accrual.ts';
import { dueDay, isDueOn } from '../interest/periods.ts';
import { Loan } from '../loans/loan.ts';
import { inBatches } from '../loans/uncharged.ts';
import { forAccountsAt } from './accounts-at.ts';
import { BATCHES_AT_ONCE, LOANS_A_BATCH, type Outcomes } from './charging.ts';
import type { WorkPace } from './pace.ts';

/** Gathers the instalment loans that need work when a day has closed, and then does it. */
export class Collecting {
  readonly #day: Day;
  readonly #pace: WorkPace | undefined;
  /** The loans by unit, and then by borrower. */
  readonly #loans = new Map<number, Map<bigint, Loan[]>>();

  /** `day` is the closed day. */
  constructor(day: Day, pace: WorkPace | undefined) {
    this.#day = day;
    this.#pace = pace;
  }

  /** Takes a loan with its principal at the end of the day. One that has none may still owe interest. */
  addIfDue(loan: Loan, principal: bigint): void {
    const timing = loan.contract.instalments!;
    const mayOwe = principal > 0n || this.#day < dueDay(timing, timing.count);
    if (mayOwe && isDueOn(timing, this.#day + 1)) this.#add(loan);
  }

  /**
   * Loans in arrears are collected on every day on which their current accounts have money, and on all
   * days if their product has rules for arrears.
   */
  addArrears(institution: Institution, { terms }: Present): Promise<void> {
    const strict = new Set(terms.flatMap(({ product, late }) => (late ? product : [])));
    return this.#forLoansWith(institution, LaterBorrowerCode.overdue, async (loans) => {
      const funded = new Set(await withFunds(loans));
      for (const loan of loans) {
        const { product, instalments } = loan.contract;
        if (funded.has(loan) || strict.has(product) || isDueOn(instalments!, this.#day + 1))
          this.#add(loan);
      }
    });
  }

  /** Takes the loans whose contracts don't tell when they need work. Gives their pricings, by principal's account. */
  async addOwnTerms(institution: Institution, today: Day): Promise<Map<bigint, Pricing>> {
    const pricings = new Map<bigint, Pricing>();
    await this.#forLoansWith(institution, LaterBorrowerCode.ownTerms, async (loans) => {
      for (const batch of inBatches(loans))
        for (const [i, pricing] of (await readPricings(batch, today)).entries()) {
          pricings.set(batch[i]!.account('principal'), pricing);
          this.#add(batch[i]!);
        }
    });
    return pricings;
  }

  /** Hands on the loans that have a balance on their memo account with this code, some of one unit at a time. */
  async #forLoansWith(
    institution: Institution,
    code: number,
    take: (loans: Loan[]) => Promise<void>,
  ): Promise<void> {
    const day = this.#day;
    const { balances } = await institution.diary.closed(day);
    if (!balances.some((one) => one.code === code && one.balance !== 0n)) return;
    await forAccountsAt(institution, { day, code }, async (accounts) => {
      const unpaid = accounts.filter((account) => debitBalance(account) > 0n);
      const loans = unpaid.flatMap((account) => Loan.ofMemo(institution, account) ?? []);
      if (loans.length > 0) await take(loans);
      await this.#pace?.reads.wait(accounts.length);
    });
  }

  /** A borrower's loans share one current account, and are served in the order of their numbers. */
  async finish(outcomes: Outcomes): Promise<void> {
    const batches = [...this.#loans.values()].flatMap((byParty) => {
      const borrowers = [...byParty.values()];
      return Array.from({ length: Math.ceil(borrowers.length / LOANS_A_BATCH) }, (_, i) =>
        borrowers.slice(i * LOANS_A_BATCH, (i + 1) * LOANS_A_BATCH),
      );
    });
    await inParallel(batches, BATCHES_AT_ONCE, async (borrowers) => {
      for (const own of borrowers) own.sort((a, b) => a.number - b.number);
      for (let place = 0; ; place += 1) {
        const loans = borrowers.flatMap((own) => own[place] ?? []);
        if (loans.length === 0) return;
        await this.#pace?.charges.wait(loans.length);
        for (const [i, collected] of (await collect(loans, this.#day + 1)).entries()) {
          if (typeof collected === 'boolean') outcomes.charges += Number(collected);
          else outcomes.refuse(loans[i]!, collected);
        }
      }
    });
  }

  #add(loan: Loan): void {
    const byParty = this.#loans.get(loan.unit) ?? new Map<bigint, Loan[]>();
    const own = byParty.get(loan.party) ?? [];
    if (!own.some(({ number }) => number === loan.number)) own.push(loan);
    this.#loans.set(loan.unit, byParty.set(loan.party, own));
  }
}
