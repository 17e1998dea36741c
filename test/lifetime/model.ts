// What the bank owes and is owed, by the manual alone. All products have 36% by ACT/360, and all
// principal is a multiple of 10.00, so a day costs a whole number of cents and nothing is rounded.
import type { Day } from '../../bank/index.ts';

export const ROUND = 10_00n;
export const INSTALMENTS = 6;
export const PERIOD_DAYS = 30;

/** A credit line, a loan or savings. The interest is not paid yet. */
export interface Debt {
  readonly party: bigint;
  principal: bigint;
  interest: bigint;
}

export interface InstalmentDebt extends Debt {
  readonly number: number;
  readonly paidOut: Day;
  /** Principal of each instalment. */
  readonly part: bigint;
}

export interface Savings extends Debt {
  readonly openedOn: Day;
}

/** A current account that may have an overdraft. */
export interface Spender {
  readonly party: bigint;
  readonly account: bigint;
  /** The customer's own money, before what is `taken`. */
  balance: bigint;
  limit: bigint;
  /** The interest of this month, and that of earlier ones which the customer has yet to pay in. */
  interest: bigint;
  taken: bigint;
  /** Whether the last closed day ended with the account beyond its limit. */
  wasOverLimit: boolean;
  /** What was written off and is not yet recovered. */
  claim: bigint;
  isClosed: boolean;
}

/**
 * Whether the overdraft is past due: it is beyond its limit now, and was at the end of the last closed
 * day. Having been within the limit for part of today does not end the arrears.
 */
export function isPastDue({ wasOverLimit, balance, limit }: Spender): boolean {
  return wasOverLimit && -balance > limit;
}

export class Model {
  /** The customers' current accounts, by party. */
  readonly currents = new Map<bigint, { balance: bigint; held: bigint }>();
  readonly lines: Debt[] = [];
  readonly loans: InstalmentDebt[] = [];
  readonly savings: Savings[] = [];
  readonly spenders: Spender[] = [];
  /** The income and the expenses of all closed days. */
  income = 0n;
  expenses = 0n;
  /** The income and the expenses that orders have caused on the open day. */
  today = { income: 0n, expenses: 0n };
  /** The balance sheet of the last closed day. */
  sheet = { assets: 0n, liabilities: 0n };
  /** This month's interest on late credits to savings. The reports have it only once it is posted (month-end.md). */
  #unpostedLateInterest = 0n;
  cash = 0n;
  /** This day is open. */
  day: Day;

  constructor(day: Day) {
    this.day = day;
  }

  credit(party: bigint, amount: bigint, held = 0n): void {
    const was = this.currents.get(party) ?? { balance: 0n, held: 0n };
    this.currents.set(party, { balance: was.balance + amount, held: was.held + held });
  }

  move(from: bigint, to: bigint, amount: bigint): void {
    this.credit(from, -amount);
    this.credit(to, amount);
  }

  payIn(party: bigint, amount: bigint): void {
    this.cash += amount;
    this.credit(party, amount);
  }

  /** Credits savings as of `valueDay`. Interest for past months is paid at once, and the rest accrues. */
  creditAsOf(savings: Savings, amount: bigint, valueDay: Day): void {
    const firstOfMonth = this.day - dayOfMonth(this.day) + 1;
    const interest = (days: number) => (amount / ROUND) * BigInt(Math.max(0, days));
    const [all, posted] = [interest(this.day - valueDay), interest(firstOfMonth - valueDay)];
    this.cash += amount;
    savings.principal += amount;
    savings.interest += all - posted;
    this.credit(savings.party, posted);
    this.today.expenses += posted;
    this.#unpostedLateInterest += all - posted;
  }

  closeDay(): void {
    const earn = (debts: readonly Debt[]) =>
      debts.reduce((sum, debt) => {
        debt.interest += debt.principal / ROUND;
        return sum + debt.principal / ROUND;
      }, 0n);
    this.income += earn(this.lines) + earn(this.loans) + this.today.income;
    this.expenses += earn(this.savings) + this.today.expenses;
    this.today = { income: 0n, expenses: 0n };
    const balances = [...this.currents.values()].reduce((sum, { balance }) => sum + balance, 0n);
    this.sheet = {
      assets: this.cash + totalOf(this.lines) + totalOf(this.loans),
      liabilities: balances + totalOf(this.savings) - this.#unpostedLateInterest,
    };
    for (const spender of this.spenders) {
      const used = spender.balance < 0n ? -spender.balance : 0n;
      spender.wasOverLimit = used > spender.limit;
      spender.interest += used / ROUND;
      this.income += used / ROUND;
      this.sheet.assets += used + spender.interest + spender.taken;
      this.sheet.liabilities += spender.balance + used;
    }
    this.day += 1;
    for (const loan of this.loans) {
      if (loan.principal === 0n || (this.day - loan.paidOut) % PERIOD_DAYS !== 0) continue;
      this.credit(loan.party, -loan.part - loan.interest);
      loan.principal -= loan.part;
      loan.interest = 0n;
    }
    if (dayOfMonth(this.day) !== 1) return;
    this.today.expenses += this.#unpostedLateInterest;
    this.#unpostedLateInterest = 0n;
    for (const savings of this.savings) {
      this.credit(savings.party, savings.interest);
      savings.interest = 0n;
    }
    for (const spender of this.spenders) {
      spender.taken += spender.interest;
      spender.interest = 0n;
    }
  }
}

function dayOfMonth(day: Day): number {
  return new Date(day * 86_400_000).getUTCDate();
}

function totalOf(debts: readonly Debt[]): bigint {
  return debts.reduce((sum, { principal, interest }) => sum + principal + interest, 0n);
}
