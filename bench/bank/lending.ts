import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  BankError,
  changeLoan,
  chargeFee,
  correct,
  type Day,
  draw,
  formatDay,
  type Institution,
  type Loan,
  openInstalmentLoan,
  openLoan,
  readSchedule,
  repay,
  reverseRepayment,
  undoOrder,
  waive,
  writeOff,
} from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import type { SentOrder } from './books.ts';
import type { Household, LoanAction } from './households.ts';
import { LIMIT } from './plan.ts';

export const HOUSEHOLDS_AT_ONCE = 64;
/** Transfer code of salaries and purchases. The bank library does not use it. */
const OUTSIDE = 99;

/**
 * Performs the simulated households' actions on their instalment loans. Actions run between one
 * day's end-of-day work and the next close, so the balance that a collection finds on a current
 * account is deterministic.
 */
export class Lending {
  readonly households: readonly Household[];
  /** The merchants' credit lines. */
  readonly lines: Loan[] = [];
  /** The draws that merchants were granted. `line` is an index into `lines`. */
  readonly draws: (Omit<SentOrder, 'borrower'> & { readonly line: number })[] = [];
  /** Draws that were refused because of arrears, in the CSV format of instalments.py. */
  readonly refused: string[] = [];
  /** Changes of terms that were refused, in the CSV format of instalments.py. */
  readonly refusedChanges: string[] = [];
  /** Write-offs, in the CSV format of instalments.py. */
  readonly writeOffs: string[] = [];
  readonly #institution: Institution;
  /** Transfer ids of the salaries and purchases. */
  readonly payments: bigint[] = [];
  /** Each household's loans, indexed by loan number. Index 0 is a merchant's credit line. */
  readonly #loans = new Map<Household, Loan[]>();

  constructor(institution: Institution, households: readonly Household[]) {
    this.#institution = institution;
    this.households = households;
  }

  loanOf(household: Household, number: number): Loan {
    return this.#loans.get(household)![number]!;
  }

  async open(): Promise<void> {
    const institution = this.#institution;
    await inParallel(this.households, HOUSEHOLDS_AT_ONCE, async (household) => {
      const loans: Loan[] = [];
      if (household.kind === 'merchant') {
        const line = { party: household.party, product: 2, margin: 0, dueDate: 15, limit: LIMIT };
        loans[0] = (await openLoan(institution, line)).loan;
        this.lines.push(loans[0]);
      }
      for (const request of household.loans)
        loans[request.number] = (await openInstalmentLoan(institution, request)).loan;
      this.#loans.set(household, loans);
    });
  }

  runDay(today: Day): Promise<void> {
    return inParallel(this.households, HOUSEHOLDS_AT_ONCE, async (household) => {
      if (today === household.start)
        for (const { number, principal } of household.loans)
          await this.#drawAndSpend(this.loanOf(household, number), id(), principal);
      for (const action of household.actions)
        if (action.day === today) await this.#do(this.loanOf(household, action.loan), action);
    });
  }

  async #do(loan: Loan, { kind, day, countsFrom, amount, terms }: LoanAction): Promise<unknown> {
    const order = { id: id(), amount };
    switch (kind) {
      case 'salary':
        return this.#move(loan, amount);
      case 'fee':
        return chargeFee(loan, order);
      case 'repayment':
        if (countsFrom === day) return repay(loan, { ...order, paysIn: true });
        return correct(loan, { ...order, kind, day: countsFrom, paysIn: true });
      case 'lowering repayment':
        return repay(loan, { ...order, paysIn: true, lowersInstalment: true });
      case 'change':
        return changeLoan(loan, { id: order.id, from: countsFrom, ...terms }).catch(
          (error: unknown) => {
            if (!(error instanceof BankError) || !['loan_ended', 'bad_input'].includes(error.code))
              throw error;
            this.refusedChanges.push(['unchanged', loan.party, loan.number, formatDay(day)].join());
          },
        );
      case 'waiver of fees':
      case 'waiver of interest': {
        const debt = kind === 'waiver of fees' ? 'fees' : 'interest';
        const { owed } = await readSchedule(loan);
        const most = owed[debt] + (debt === 'interest' ? owed.running : 0n);
        const waiver = { id: order.id, debt, note: { text: 'Hardship' } } as const;
        return (
          most > 0n && waive(loan, { ...waiver, ...(amount < most ? { amount } : { all: true }) })
        );
      }
      case 'undo':
        return undoOrder(loan, order);
      case 'bounce':
      case 'recall': {
        const { payments } = await readSchedule(loan);
        const newest = payments.findLast(
          (one) => (one.kind === 'collection') === (kind === 'recall'),
        );
        return newest && reverseRepayment(loan, { id: order.id, repaymentId: newest.id });
      }
      case 'write-off': {
        const lost = (await writeOff(loan, order)).amount;
        return this.writeOffs.push([kind, loan.party, loan.number, formatDay(day), lost].join());
      }
      case 'draw':
        return this.#drawAndSpend(loan, order.id, amount).then(
          () => this.draws.push({ ...order, kind, closing: day, line: this.lines.indexOf(loan) }),
          (error: unknown) => {
            if (!(error instanceof BankError) || error.code !== 'in_arrears') throw error;
            this.refused.push(`refused,${loan.party},${formatDay(day)}`);
          },
        );
    }
  }

  async #drawAndSpend(loan: Loan, drawId: bigint, amount: bigint): Promise<void> {
    await draw(loan, { id: drawId, amount });
    await this.#move(loan, -amount);
  }

  /**
   * Pays `amount` into the borrower's current account from outside the bank. A negative amount is
   * paid out.
   */
  async #move(loan: Loan, amount: bigint): Promise<void> {
    const { institution } = loan;
    const transfer = loan.transfer(
      OUTSIDE,
      institution.own('cash'),
      loan.account('current'),
      amount,
    );
    const { ok, status } = await institution.client.transfer(transfer);
    if (!ok) throw new Error(`the current account of ${loan.party} refused ${amount}: ${status}`);
    this.payments.push(transfer.id);
  }
}
