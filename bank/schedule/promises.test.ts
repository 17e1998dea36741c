// What a borrower expects of any loan, whatever its rules are. `.ci/long loans` tries many more
// lives.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { max, min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { dueDay } from '../interest/periods.ts';
import { DEBTS, EARLY, type LateRules, ROUNDINGS } from '../interest/terms.ts';
import { type Agreement, type DatedRate, METHODS } from './agreement.ts';
import { Amortization } from './amortization.ts';
import type { Change } from './change.ts';
import { chargeLateFees } from './late-charges.ts';

const START = 19_750;
const RUNS = { numRuns: process.env.EVENKEEL_EXHAUSTIVE ? 5_000 : 150 };

interface Loan {
  readonly agreement: Agreement;
  readonly principal: bigint;
  readonly rate: number;
  readonly late: LateRules | undefined;
}

/** Money goes to the current account, or by a repayment to the loan. */
interface Sent {
  readonly day: Day;
  readonly amount: bigint;
  readonly isRepayment: boolean;
}

const loans = fc
  .record({
    count: fc.integer({ min: 1, max: 9 }),
    isMonthly: fc.nat(5).map((one) => one === 0),
    firstDays: fc.option(fc.integer({ min: 1, max: 20 }), { freq: 2 }),
    method: fc.constantFrom(...METHODS),
    interestOnly: fc.constantFrom(0, 0, 2),
    end: fc.constantFrom('plain', 'plain', 'balloon', 'sized over'),
    dayCount: fc.constantFrom(...DAY_COUNTS),
    rounding: fc.constantFrom(...ROUNDINGS),
    repayment: fc.shuffledSubarray([...DEBTS], { minLength: 3 }),
    early: fc.constantFrom(...EARLY),
    principal: fc.bigInt(400_00n, 90_000_00n),
    rate: fc.nat(400_000),
    late: fc.record({
      penaltyRate: fc.nat(400_000),
      fee: fc.bigInt(0n, 30_00n),
      feeDays: fc.nat(3),
      nonAccrualDays: fc.nat(6),
    }),
  })
  .map(({ isMonthly, firstDays, end, principal, rate, late, ...rules }): Loan => {
    const inMonths = isMonthly || rules.dayCount === 'MONTH/12';
    const agreement: Agreement = {
      ...{ ...rules, start: START, every: inMonths ? 1 : 7, step: inMonths ? 'months' : 'days' },
      interestOnly: Math.min(rules.interestOnly, rules.count - 1),
      balloon: end === 'balloon' ? (principal * 2n) / 3n : 0n,
      sizedOver: end === 'sized over' ? rules.count * 3 : 0,
      ...(firstDays && { firstDue: START + firstDays }),
    };
    return { agreement, principal, rate, late };
  });

/** Days are in percent of the term, and amounts in thousandths of the principal. */
const habits = fc.array(fc.tuple(fc.nat(110), fc.bigInt(1n, 400n), fc.boolean()), { maxLength: 6 });
const lastDueOf = ({ agreement }: Loan) => dueDay(agreement, agreement.count);
const dayAt = (loan: Loan, percent: number) =>
  START + Math.floor(((lastDueOf(loan) - START) * percent) / 100);
const sentBy = (loan: Loan, habit: readonly (readonly [number, bigint, boolean])[]): Sent[] =>
  habit.map(([when, share, isRepayment]) => ({
    day: dayAt(loan, when),
    amount: (loan.principal * share) / 1_000n,
    isRepayment,
  }));

/** A loan, and the current account from which the bank collects. */
class Life {
  readonly amortization: Amortization;
  today = START;
  current = 0n;
  readonly #loan: Loan;
  readonly #sent: readonly Sent[];

  constructor(loan: Loan, sent: readonly Sent[] = [], later: readonly DatedRate[] = []) {
    const { agreement, principal, rate, late } = loan;
    this.amortization = new Amortization(
      agreement,
      [{ from: 0, rate, late }, ...later],
      START,
      principal,
    );
    [this.#loan, this.#sent] = [loan, sent];
    for (const one of sent) if (one.day === START) this.send(one);
  }

  /** Total cost of the loan so far, paid or not. */
  get cost(): bigint {
    const { paid, payOff, refunded } = this.amortization;
    return paid.fees + paid.interest + paid.principal + payOff - refunded - this.#loan.principal;
  }

  send({ amount, isRepayment }: Omit<Sent, 'day'>): void {
    this.current += amount;
    if (isRepayment) this.#pay(amount);
  }

  to(day: Day): this {
    const { amortization } = this;
    while (this.today < day) {
      if (amortization.isTodaysUnpaid) this.#pay(min(this.current, amortization.payable));
      this.today += 1;
      amortization.advanceTo(this.today);
      this.#pay(min(this.current, amortization.payable));
      chargeLateFees(amortization);
      for (const one of this.#sent) if (one.day === this.today) this.send(one);
    }
    return this;
  }

  #pay(amount: bigint): void {
    this.current -= Object.values(this.amortization.pay(amount)).reduce((a, b) => a + b);
  }
}

/** Returns the instalments after today. It runs the loan to its end. */
function askedOf({ amortization, today }: Life): { due: Day; amount: bigint }[] {
  return amortization
    .finish()
    .map(({ due, principal, interest, paid }) => ({ due, amount: principal + interest - paid }))
    .filter(({ due, amount }) => due > today && amount > 0n);
}

const sum = (rows: readonly { amount: bigint }[]) =>
  rows.reduce((all, one) => all + one.amount, 0n);
const ways = fc.array(fc.tuple(fc.constantFrom(0, 0, 1, 3, 20), fc.boolean()), {
  minLength: 9,
  maxLength: 9,
});

/** With `last`, money that waits on the account is taken on top of an early repayment. So the ways don't mix. */
function sentFor(
  { agreement }: Loan,
  asked: ReturnType<typeof askedOf>,
  ways: readonly (readonly [daysEarly: number, isRepayment: boolean])[],
  first: Day,
): Sent[] {
  return asked.map(({ due, amount }, i) => {
    const isRepayment = ways[agreement.early === 'last' ? 0 : i]![1];
    return { day: Math.max(first, due - ways[i]![0]), amount, isRepayment };
  });
}

it('costs nothing more to pay what was asked, by the day on which it was asked', async () => {
  const holds = fc.property(loans, ways, (loan, ways) => {
    const asked = askedOf(new Life(loan));
    const sent = sentFor(loan, asked, ways, START);
    const life = new Life(loan, sent).to(lastDueOf(loan) + 5);
    expect([life.amortization.payOff, life.amortization.lateness.charged]).toEqual([0n, 0n]);
    expect(life.cost).toBeLessThanOrEqual(sum(asked) - loan.principal);
  });
  await fc.assert(holds, RUNS);
});

it('charges no late fee for the rounding remainder of a last instalment that is prepaid', () => {
  const rules = {
    dayCount: 'ACT/360',
    rounding: 'carry',
    repayment: DEBTS,
    early: 'last',
  } as const;
  const timing = { start: START, count: 3, every: 7, step: 'days' } as const;
  const plain = {
    method: 'equal-instalments',
    interestOnly: 0,
    balloon: 0n,
    sizedOver: 0,
  } as const;
  const late = { penaltyRate: 0, fee: 15_00n, feeDays: 0, nonAccrualDays: 0 };
  const loan = { agreement: { ...rules, ...timing, ...plain }, principal: 400_00n, rate: 0, late };
  const sent = [
    { day: START + 7, amount: 133_33n, isRepayment: true },
    { day: START + 13, amount: 133_33n, isRepayment: true },
    { day: START + 21, amount: 133_34n, isRepayment: true },
  ];
  // A new rate resizes the instalments. This one is too low to cost a cent.
  for (const later of [[], [{ from: START + 14, rate: 1, late }]]) {
    const { payOff, lateness } = new Life(loan, sent, later).to(START + 25).amortization;
    expect([payOff, lateness.charged]).toEqual([0n, 0n]);
  }
});

it('leaves each instalment as late as it would be if there were no late charges', async () => {
  const holds = fc.property(loans, habits, (loan, habit) => {
    const sent = sentBy(loan, habit).map((one) => ({ ...one, isRepayment: false }));
    const [strict, lenient] = [new Life(loan, sent), new Life({ ...loan, late: undefined }, sent)];
    for (let day = START; day <= lastDueOf(loan); day += 1) {
      const [one, other] = [strict, lenient].map(
        (life) => life.to(day).amortization.unpaidSince ?? day,
      );
      expect(one).toBe(other);
    }
  });
  await fc.assert(holds, RUNS);
});

it('charges a borrower who was late nothing more once the instalments come as they are asked', async () => {
  const holds = fc.property(loans, habits, fc.nat(90), ways, (loan, habit, when, ways) => {
    const today = dayAt(loan, when);
    const past = sentBy(loan, habit).filter(({ day }) => day <= today);
    const caughtUp = (sent: readonly Sent[]) => {
      const life = new Life(loan, [...past, ...sent]).to(today);
      life.send({ amount: life.amortization.due, isRepayment: true });
      return life;
    };
    const { charged } = caughtUp([]).amortization.lateness;
    // Money that waits on the account would make a part of a repayment an extra one, which changes
    // what is asked.
    const isExtra = loan.agreement.early === 'last' && caughtUp([]).current > 0n;
    const plain = ways.map(([days, isRepayment]) => [days, isRepayment && !isExtra] as const);
    const sent = sentFor(loan, askedOf(caughtUp([])), plain, today + 1);
    expect(caughtUp(sent).to(lastDueOf(loan) + 5).amortization.lateness.charged).toBe(charged);
  });
  await fc.assert(holds, RUNS);
});

/**
 * Principal costs interest, and penalty interest once it is overdue. Unpaid interest costs nothing.
 */
function hasMorePrincipal(one: Amortization, other: Amortization): boolean {
  const overdue = ({ due, owed }: Amortization) => due - owed.interest;
  return one.owed.principal > other.owed.principal || overdue(one) > overdue(other);
}

it('never costs more to pay earlier or more', async () => {
  const better = fc.tuple(fc.nat(), fc.nat(30), fc.constantFrom(0n, 1n, 20_00n, 3_000_00n));
  const holds = fc.property(loans, habits, better, (loan, habit, [which, daysEarlier, more]) => {
    // One way for all: a repayment before a due day would leave money idle on the current account.
    const isRepayment = habit[0]?.[2] === true && loan.agreement.early === 'next';
    const sent = sentBy(loan, habit).map((one) => ({ ...one, isRepayment }));
    const one = sent[which % sent.length];
    fc.pre(one !== undefined);
    const improved = {
      ...one,
      day: Math.max(START, one.day - daysEarlier),
      amount: one.amount + more,
    };
    const was = new Life(loan, sent);
    const is = new Life(loan, sent.with(which % sent.length, improved));
    const end = dayAt(loan, 110) + 5;
    let isExcepted = false;
    for (let day = START; day <= end; day += 1) {
      const [before, now] = [was.to(day).amortization, is.to(day).amortization];
      isExcepted ||= isRepayment && hasMorePrincipal(now, before);
    }
    // This is the manual's last exception, of which the next test has an example. At worst, as much
    // as all the loan's interest is overdue principal instead.
    const rates = BigInt((loan.rate + loan.late!.penaltyRate) * (end - START));
    const excepted = isExcepted ? 1n + (was.cost * rates) / 360_000_000n : 0n;
    expect(is.cost).toBeLessThanOrEqual(was.cost + excepted);
  });
  await fc.assert(holds, RUNS);
});

it('settles interest by an early repayment, where the same money lowers the principal in arrears', () => {
  const agreement: Agreement = {
    ...{
      start: START,
      count: 3,
      every: 30,
      step: 'days',
      dayCount: 'ACT/360',
      rounding: 'nearest',
    },
    ...{ method: 'equal-principal', interestOnly: 1, balloon: 0n, sizedOver: 0, early: 'next' },
    repayment: ['principal', 'interest', 'fees'],
  };
  const loan = { agreement, principal: 10_000_00n, rate: 120_000, late: undefined };
  const repaid = (days: number, amount: bigint) => ({
    day: START + days,
    amount,
    isRepayment: true,
  });
  const [early, late] = [20, 61].map(
    (days) =>
      new Life(loan, [repaid(0, 1_000_00n), repaid(days, 60_00n)]).to(START + 61).amortization,
  );
  // At 12 %, 9,000.00 cost 3.00 a day.
  expect([early!.paid.interest, early!.owed.principal]).toEqual([60_00n, 9_000_00n]);
  expect([late!.paid.interest, late!.owed.principal]).toEqual([0n, 8_940_00n]);
});

const concessions = fc.oneof(
  fc.record({ holiday: fc.integer({ min: 1, max: 3 }), withoutInterest: fc.boolean() }),
  fc.record({ pauseUntil: fc.nat(40) }),
  fc.record({ rate: fc.constantFrom(0, 50, 99) }),
);

it('makes nothing due sooner by a holiday, a pause or a lower rate', async () => {
  const holds = fc.property(loans, habits, fc.nat(99), concessions, (loan, habit, when, terms) => {
    const day = dayAt(loan, when);
    const change: Change = {
      ...{ day, ...terms },
      ...('pauseUntil' in terms && { pauseUntil: day + terms.pauseUntil }),
      ...('rate' in terms && { rate: Math.floor((loan.rate * terms.rate) / 100) }),
    };
    const rates = change.rate === undefined ? [] : [{ from: day, rate: change.rate }];
    const conceded = new Life(loan, sentBy(loan, habit), rates).to(day);
    conceded.amortization.change(change);
    const [was, is] = [askedOf(new Life(loan, sentBy(loan, habit)).to(day)), askedOf(conceded)];
    // A holiday joins periods. If the interest of each was rounded to nothing, their sum need not
    // be.
    const first = is.find(({ amount }) => amount > BigInt(change.holiday ?? 0));
    expect(first?.due ?? Infinity).toBeGreaterThanOrEqual(was[0]?.due ?? Infinity);
    // A holiday's own interest is new, and has to be paid some time. Each instalment is rounded
    // anew.
    const added = max(0n, sum(is) - sum(was)) + BigInt(is.length);
    const by = (rows: typeof is, until: Day) => sum(rows.filter(({ due }) => due <= until));
    for (const { due } of is) expect(by(is, due)).toBeLessThanOrEqual(by(was, due) + added);
    if (change.holiday === undefined || is.length === 0) return;
    // No balloon grows back, but a month that has moved may be three days longer.
    const longer = (loan.principal * BigInt(loan.rate) * 3n) / 360_000_000n;
    const largest = was.map(({ amount }) => amount).reduce(max);
    expect(is.at(-1)!.amount).toBeLessThanOrEqual(largest + added + longer);
  });
  await fc.assert(holds, RUNS);
});

it('quotes for a later day what is owed then', async () => {
  const holds = fc.property(
    loans,
    habits,
    fc.nat(100),
    fc.nat(60),
    fc.nat(40),
    (loan, habit, when, days, turn) => {
      const today = dayAt(loan, when);
      const sent = sentBy(loan, habit).filter(({ day }) => day <= today);
      const late = turn % 2 === 0 ? undefined : { ...loan.late!, fee: 7_00n, feeDays: 5 };
      const [quoted, lived] = [0, 1].map(() => {
        const life = new Life(loan, sent, [{ from: today + turn + 1, rate: loan.rate, late }]);
        return Object.assign(life.to(today), { current: 0n });
      });
      quoted!.amortization.advanceUnpaidTo(today + days);
      expect(quoted!.amortization.payOff).toBe(lived!.to(today + days).amortization.payOff);
    },
  );
  await fc.assert(holds, RUNS);
});

it('keeps a waiver with its fee, whatever turns out to have been paid before', async () => {
  const holds = fc.property(loans, habits, fc.nat(110), fc.nat(), (loan, habit, when, which) => {
    const today = dayAt(loan, when);
    const lifeOf = (sent: readonly Sent[]) => {
      const life = new Life(loan, sent);
      life.amortization.chargeFee(50_00n);
      return life.to(today);
    };
    const { fees } = lifeOf([]).amortization;
    const meant = fees.all[which % fees.all.length]!;
    const life = lifeOf(sentBy(loan, habit));
    const [before, { cost }] = [life.amortization.fees.all, life];
    life.amortization.waiveOrRefund('waived', fees.sharesOf('waived', undefined, meant.name));
    const left = before.find(({ name }) => name === meant.name)?.amount ?? 0n;
    const waived = life.amortization.fees.all.filter((one) => one.waived > 0n);
    expect(waived.map(({ name }) => name)).toEqual(left > 0n ? [meant.name] : []);
    expect(cost - life.cost).toBe(min(left, meant.amount));
  });
  await fc.assert(holds, RUNS);
});
