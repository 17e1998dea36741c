import type { Account } from '../../client/index.ts';
import {
  BorrowerCode,
  debitBalance,
  LaterBorrowerCode,
  numberedId,
  siblingId,
} from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { readPricings } from '../instalments/accruals.ts';
import { collect, collectOnTime, withFunds } from '../instalments/collect.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import type { Pricing } from '../interest/accrual.ts';
import { dueDay, isDueOn } from '../interest/periods.ts';
import { Loan } from '../loans/loan.ts';
import { inBatches } from '../loans/uncharged.ts';
import { forAccountsAt, lookUpAll } from './accounts-at.ts';
import { BATCHES_AT_ONCE, type DayTally, LOANS_A_BATCH } from './charging.ts';
import type { WorkPace } from './pace.ts';
import type { WithAccount } from './strays.ts';

/**
 * Finds the instalment loans that need processing after a day's close, and then charges and
 * collects what is due on them.
 */
export class LoanCollector {
  readonly #institution: Institution;
  readonly #present: BankState;
  readonly #day: Day;
  readonly #pace: WorkPace | undefined;
  /** The loans queued for collection, by unit and then by borrower. */
  readonly #loans = new Map<number, Map<bigint, Loan[]>>();
  /**
   * Principal account ids of the loans whose rate or due dates differ from their original contract.
   */
  readonly #ownTerms = new Set<bigint>();

  /**
   * Principal account ids of the loans in arrears whose borrowers may have money to collect. They
   * are collected first.
   */
  readonly #funded = new Set<bigint>();
  /**
   * All loans that were in arrears at the end of the day, by borrower. Loaded only when an
   * interrupted end-of-day run is resumed.
   */
  #behind: Map<bigint, Loan[]> | undefined;

  /** `day` is the closed business day that is being processed. */
  constructor(institution: Institution, present: BankState, day: Day, pace: WorkPace | undefined) {
    this.#institution = institution;
    this.#present = present;
    this.#day = day;
    this.#pace = pace;
  }

  /**
   * Finds the loans whose rate or due dates differ from their original contract. Must be called
   * before `pricingsOf` and `addIfDue`.
   */
  async findOwnTerms(): Promise<void> {
    const code = LaterBorrowerCode.ownTerms;
    if (!(await this.hasAny(code))) return;
    await forAccountsAt(this.#institution, { day: this.#day, code }, async (accounts) => {
      for (const account of accounts)
        if (debitBalance(account) > 0n)
          this.#ownTerms.add(siblingId(account.id, BorrowerCode.principal));
      await this.#pace?.reads.wait(accounts.length);
    });
  }

  /**
   * Returns the current interest terms of those loans whose rate or due dates differ from their
   * original contract. The loans must all be in one unit.
   */
  async pricingsOf(found: readonly WithAccount<Loan>[]): Promise<Map<Loan, Pricing>> {
    if (this.#ownTerms.size === 0) return new Map();
    const own = found.filter(([, { id }]) => this.#ownTerms.has(id)).map(([loan]) => loan);
    const pricings = new Map<Loan, Pricing>();
    for (const batch of inBatches(own))
      for (const [i, pricing] of (await readPricings(batch, this.#present.today)).entries())
        pricings.set(batch[i]!, pricing);
    return pricings;
  }

  /**
   * Queues an instalment loan for collection if an instalment is due the next day, or its terms
   * differ from its contract. `account` has the principal at the end of the day. A loan without
   * principal may still owe interest.
   */
  addIfDue([loan, account]: WithAccount<Loan>): void {
    const timing = loan.contract.instalments;
    if (timing === undefined) return;
    const mayOwe = debitBalance(account) > 0n || this.#day < dueDay(timing, timing.count);
    if ((mayOwe && isDueOn(timing, this.#day + 1)) || this.#ownTerms.has(account.id))
      this.#add(loan);
  }

  /**
   * Queues loans in arrears for collection. `accounts` are the off-balance-sheet accounts of one
   * unit that track each loan's overdue amount. A loan is queued if its current account has money,
   * another instalment is due the next day, or its product has rules that act on arrears: late
   * charges, or prepayments that cover them.
   */
  async addArrears(accounts: readonly Account[]): Promise<void> {
    const loans = this.#inArrears(accounts);
    const funded = new Set(loans.length === 0 ? [] : await withFunds(loans));
    for (const loan of funded) this.#funded.add(loan.account('principal'));
    const strict = new Set(
      this.#present.terms.flatMap(({ product, late, early }) =>
        late || early === 'last' ? product : [],
      ),
    );
    for (const loan of loans) {
      const { product, instalments } = loan.contract;
      if (funded.has(loan) || strict.has(product) || isDueOn(instalments!, this.#day + 1))
        this.#add(loan);
    }
  }

  /**
   * For each borrower with a queued loan, also queues the loans that are in arrears or have a lower
   * loan number, because they have first claim on the borrower's money. Call it before `finish` if
   * only some of the loans were scanned.
   */
  async addLowerNumbers(): Promise<void> {
    const loans = () =>
      [...this.#loans.values()].flatMap((byParty) => [...byParty.values()].flat());
    this.#behind ??= await this.#findBehind();
    for (const loan of loans().flatMap(({ party }) => this.#behind!.get(party) ?? [])) {
      this.#funded.add(loan.account('principal'));
      this.#add(loan);
    }
    const ids = loans().flatMap((loan) =>
      Array.from({ length: loan.number - 1 }, (_, i) =>
        numberedId(loan.account('principal'), -1 - i),
      ),
    );
    for (const account of await lookUpAll(this.#institution.client, ids)) {
      const loan = Loan.of(this.#institution, account);
      if (loan?.contract.instalments !== undefined) this.#add(loan);
    }
  }

  /** Whether the accounts with this code had a non-zero total balance at the end of the day. */
  async hasAny(code: number): Promise<boolean> {
    const { balances } = await this.#institution.controlRecords.closed(this.#day);
    return balances.some((one) => one.code === code && one.balance !== 0n);
  }

  /**
   * Collects all queued loans. A borrower's loans share one current account, so they are served in
   * the order of their numbers.
   */
  async finish(outcomes: DayTally): Promise<void> {
    const batches = [...this.#loans.values()].flatMap((byParty) => {
      const borrowers = [...byParty.values()];
      return Array.from({ length: Math.ceil(borrowers.length / LOANS_A_BATCH) }, (_, i) =>
        borrowers.slice(i * LOANS_A_BATCH, (i + 1) * LOANS_A_BATCH),
      );
    });
    this.#loans.clear();
    await inParallel(batches, BATCHES_AT_ONCE, async (borrowers) => {
      for (const own of borrowers) own.sort((a, b) => a.number - b.number);
      const unpaid = borrowers.map((own) =>
        own.filter((loan) => this.#funded.has(loan.account('principal'))),
      );
      await this.#inRounds(unpaid, outcomes, async (some) => {
        // The collection below meets the same refusals, and reports them.
        for (const one of await collectOnTime(some, this.#day))
          outcomes.charges += Number(one === true);
      });
      await this.#inRounds(borrowers, outcomes, async (some) => {
        for (const [i, collected] of (await collect(some, this.#day + 1)).entries()) {
          if (typeof collected === 'boolean') outcomes.charges += Number(collected);
          else outcomes.refuse(some[i]!, collected);
        }
      });
    });
  }

  async #findBehind(): Promise<Map<bigint, Loan[]>> {
    const [code, loans] = [LaterBorrowerCode.overdue, [] as Loan[]];
    if (await this.hasAny(code))
      await forAccountsAt(this.#institution, { day: this.#day, code }, async (accounts) => {
        loans.push(...this.#inArrears(accounts));
        await this.#pace?.reads.wait(accounts.length);
      });
    return Map.groupBy(loans, ({ party }) => party);
  }

  #inArrears(memos: readonly Account[]): Loan[] {
    const unpaid = memos.filter((account) => debitBalance(account) > 0n);
    return unpaid.flatMap((account) => Loan.ofMemo(this.#institution, account) ?? []);
  }

  /**
   * Calls `serve` with the first loan of each borrower, then with the second, and so on, so that a
   * borrower's loans never compete for the same money.
   */
  async #inRounds(
    borrowers: readonly Loan[][],
    outcomes: DayTally,
    serve: (loans: readonly Loan[]) => Promise<void>,
  ): Promise<void> {
    for (let index = 0; ; index += 1) {
      const loans = borrowers.flatMap((own) => own[index] ?? []);
      if (loans.length === 0) return;
      await this.#pace?.charges.wait(loans.length);
      await outcomes.isolate(loans, serve);
    }
  }

  #add(loan: Loan): void {
    const byParty = this.#loans.get(loan.unit) ?? new Map<bigint, Loan[]>();
    const own = byParty.get(loan.party) ?? [];
    if (!own.some(({ number }) => number === loan.number)) own.push(loan);
    this.#loans.set(loan.unit, byParty.set(loan.party, own));
  }
}
