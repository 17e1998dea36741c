import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseDay } from '../basics/dates.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { dueDay } from '../interest/periods.ts';
import { parseRate } from '../interest/rate.ts';
import { EARLY, ROUNDINGS } from '../interest/terms.ts';
import { type Agreement, type DatedRate, METHODS } from './agreement.ts';
import { Amortization } from './amortization.ts';
import { scheduleOf } from './plan.ts';
import { figuresOf, NOT_HERE, publishedLoans, scheduleIn } from './testing/published.ts';

const day = (text: string) => parseDay('day', text);
const sum = (amounts: bigint[]) => amounts.reduce((a, b) => a + b, 0n);

// The figures are from Apache Fineract (Apache License 2.0), EMICalculation-Part1.feature.
it.each([
  ['C3155', '2024-01-01', 100_00n, 'MONTH/12', '1634+79 1647+66 1660+53 1673+40 1686+27 1700+13'],
  [
    'C3153',
    '2023-12-12',
    10_000_00n,
    'ACT/ACT-END',
    '163267+8045 164592+6720 166262+5050 167249+4063 168680+2632 169950+1365',
  ],
] as const)("plans the six instalments of Fineract's test %s", (_, start, lent, dayCount, rows) => {
  const agreement: Agreement = {
    ...scheduleOf({ count: 6, every: 1, step: 'months' }, day(start)),
    dayCount,
    rounding: 'even',
    repayment: ['fees', 'interest', 'principal'],
    early: 'next',
  };
  const amortization = new Amortization(
    agreement,
    [{ from: 0, rate: parseRate('rate', '9.4822%') }],
    day(start),
    lent,
  );
  expect(
    amortization
      .finish()
      .map(({ principal, interest }) => `${principal}+${interest}`)
      .join(' '),
  ).toBe(rows);
});

describe('published loans', () => {
  const loans = publishedLoans();
  if (loans.length === 0) it.skip(NOT_HERE, () => {});
  it.each(loans)('$name', (loan) => {
    const { start, principal, rate, dayCount, order = ['interest', 'principal'] } = loan.terms;
    const agreement: Agreement = {
      ...scheduleOf(scheduleIn(loan), day(start)),
      dayCount,
      rounding: 'even',
      repayment: ['fees', ...order],
      early: loan.terms.early ?? 'next',
    };
    for (const [i, step] of loan.steps.entries()) {
      if (step.expect === undefined) continue;
      const before = loan.steps
        .slice(0, i)
        .map((one) => ({ ...one, day: day(one.from ?? one.on) }))
        .toSorted((a, b) => a.day - b.day);
      const rates = [{ day: 0, rate }, ...before].flatMap((one) =>
        one.rate === undefined ? [] : { from: one.day, rate: parseRate('rate', one.rate) },
      );
      const amortization = new Amortization(agreement, rates, day(start), BigInt(principal));
      const payments = before
        .filter(({ pay, id }) => pay !== undefined && !before.some(({ reverse }) => reverse === id))
        .map(({ day, pay }) => {
          amortization.advanceTo(day);
          return { day, amount: BigInt(pay!), ...amortization.pay(BigInt(pay!)) };
        });
      amortization.advanceTo(day(step.on));
      const { payOff } = amortization;
      expect(figuresOf(amortization.finish(), payments, payOff)).toMatchObject(step.expect);
    }
  });
});

const agreements = fc
  .record({
    start: fc.integer({ min: day('2023-12-25'), max: day('2024-03-05') }),
    count: fc.integer({ min: 1, max: 14 }),
    every: fc.integer({ min: 1, max: 3 }),
    inDays: fc.boolean(),
    method: fc.constantFrom(...METHODS),
    interestOnly: fc.constantFrom(0, 0, 2, 99),
    balloon: fc.constantFrom(0n, 0n, 400_00n),
    dayCount: fc.constantFrom(...DAY_COUNTS),
    rounding: fc.constantFrom(...ROUNDINGS),
    repayment: fc.shuffledSubarray(['fees', 'interest', 'principal'] as const, { minLength: 3 }),
    early: fc.constantFrom(...EARLY),
  })
  .map(({ inDays, ...one }): Agreement => {
    const step = inDays && one.dayCount !== 'MONTH/12' ? 'days' : 'months';
    const every = step === 'days' ? one.every * 7 : one.every;
    const interestOnly = Math.min(one.interestOnly, one.count - 1);
    return { ...one, step, every, interestOnly, sizedOver: 0 };
  });
const rates = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 120 }), fc.nat(900_000)), {
    minLength: 1,
    maxLength: 4,
  })
  .map((all) =>
    all.map(([gap, rate], i) => ({
      from: i === 0 ? 0 : day('2024-01-01') + 120 * (i - 1) + gap,
      rate,
    })),
  );
const principals = fc.bigInt(400_00n, 2_000_00n);
const payments = fc.array(fc.tuple(fc.nat(70), fc.bigInt(1n, 500_00n), fc.boolean()), {
  maxLength: 12,
});

it('allocates the whole principal, and ends with the pay-off, whatever is paid when', async () => {
  const holds = fc.property(
    agreements,
    rates,
    principals,
    payments,
    (agreement, rates, principal, payments) => {
      const run = () => {
        const amortization = new Amortization(agreement, rates, agreement.start, principal);
        let today = agreement.start;
        for (const [gap, amount, isFee] of payments) {
          today += gap;
          amortization.advanceTo(today);
          if (isFee) amortization.chargeFee(amount / 50n);
          const { payOff } = amortization;
          const paid = sum(Object.values(amortization.pay(amount)));
          expect([paid, amortization.payOff]).toEqual(
            amount < payOff ? [amount, payOff - amount] : [payOff, 0n],
          );
          expect(
            [
              ...Object.values(amortization.owed),
              amortization.accruedNotDue,
              amortization.due,
            ].every((one) => one >= 0n),
          ).toBe(true);
          expect(amortization.unpaidSince === null).toBe(amortization.due === 0n);
        }
        return { amortization, today };
      };
      const { amortization } = run();
      const paid = amortization.paid.interest + amortization.paid.principal;
      const rows = amortization.finish();
      expect(sum(rows.map((row) => row.principal))).toBe(principal);
      expect(sum(rows.map((row) => row.paid))).toBe(paid);
      for (const row of rows) {
        expect(row.principal >= 0n && row.interest >= 0n).toBe(true);
        expect(row.paid).toBeLessThanOrEqual(row.principal + row.interest);
      }
      const ended = run();
      ended.amortization.pay(ended.amortization.payOff);
      ended.amortization.advanceTo(ended.today + 2_000);
      expect([ended.amortization.payOff, ended.amortization.due]).toEqual([0n, 0n]);
    },
  );
  await fc.assert(holds, { numRuns: 400 });
});

it('gives the same result from a checkpoint as from the payout', async () => {
  const holds = fc.property(agreements, rates, principals, (agreement, rates, principal) => {
    const whole = new Amortization(agreement, rates, agreement.start, principal);
    let resumed = new Amortization(agreement, rates, agreement.start, principal);
    for (let number = 1; number <= agreement.count; number += 1) {
      const due = dueDay(agreement, number);
      for (const amortization of [whole, resumed]) amortization.advanceTo(due);
      expect(resumed.pay(resumed.due)).toEqual(whole.pay(whole.due));
      const { checkpoint, owed } = resumed;
      if (checkpoint !== null)
        resumed = new Amortization(agreement, rates, due, owed.principal, { checkpoint });
    }
    expect(resumed.payOff).toBe(0n);
  });
  await fc.assert(holds, { numRuns: 300 });
});

const sizesIn = (amortization: Amortization) =>
  amortization.finish().map((row) => row.principal + row.interest);

it('lets no borrower fall behind who pays the printed instalments early', async () => {
  const habits = fc.array(fc.tuple(fc.nat(100), fc.integer({ min: 1, max: 4 })), {
    minLength: 14,
    maxLength: 14,
  });
  const holds = fc.property(
    agreements,
    rates,
    principals,
    habits,
    fc.boolean(),
    (asked, allRates, principal, habits, readsAgain) => {
      const agreement = { ...asked, early: 'next' } as const;
      // An equal instalment for a later period's rate is a forecast, because it depends on earlier
      // payments.
      const isKnown = ({ from }: DatedRate) => from < dueDay(agreement, 1);
      const rates = agreement.method === 'equal-principal' ? allRates : allRates.filter(isKnown);
      const made: [number, bigint][] = [];
      const courseOn = (today: number) => {
        const amortization = new Amortization(agreement, rates, agreement.start, principal);
        for (const [on, amount] of made.filter(([on]) => on <= today)) {
          amortization.advanceTo(on);
          amortization.pay(amount);
        }
        amortization.advanceTo(today);
        return amortization;
      };
      let today = agreement.start;
      for (let paid = 0; paid < agreement.count;) {
        const [daysEarly, many] = habits[paid]!;
        today = Math.max(today, dueDay(agreement, paid + 1) - daysEarly);
        const printed = readsAgain ? courseOn(today) : courseOn(agreement.start - 1);
        const rows = printed.finish().slice(readsAgain ? 0 : paid, paid + many);
        made.push([today, sum(rows.map((row) => row.principal + row.interest - row.paid))]);
        const until = Math.min(paid + many, agreement.count);
        for (; paid < until; paid += 1) expect(courseOn(dueDay(agreement, paid + 1)).due).toBe(0n);
      }
    },
  );
  await fc.assert(holds, { numRuns: 300 });
});

describe('a long loan', () => {
  const loans = fc.record({
    asked: agreements,
    count: fc.integer({ min: 120, max: 600 }),
    rate: fc.oneof(fc.constant(0), fc.nat(400_000), fc.nat(10_000_000)),
    principal: fc.oneof(fc.bigInt(1_000_00n, 9_000_00n), fc.bigInt(9_000_00n, 10n ** 12n)),
  });
  /** Returns what should be equal in the instalments from an index on, without the balloon. */
  const partsOf = (
    amortization: Amortization,
    { method, balloon, count }: Agreement,
    first: number,
  ) =>
    amortization
      .finish()
      .map((row) => row.principal + (method === 'equal-principal' ? 0n : row.interest))
      .map((size, i) => (i === count - 1 ? size - balloon : size))
      .slice(first);
  const expectEven = (sizes: bigint[]) => {
    const far = (size: bigint) => 20n * (size < sizes[0]! ? sizes[0]! - size : size - sizes[0]!);
    expect(sizes.filter((size) => size === 0n || far(size) > sizes[0]!)).toEqual([]);
  };

  it('has no instalment of 0, and none that is 5% away from the first', async () => {
    const holds = fc.property(loans, ({ asked, count, rate, principal }) => {
      const agreement = { ...asked, count };
      const amortization = new Amortization(
        agreement,
        [{ from: 0, rate }],
        agreement.start,
        principal,
      );
      expectEven(partsOf(amortization, agreement, agreement.interestOnly));
    });
    await fc.assert(holds, { numRuns: 80 });
  });

  it('has no instalment of 0 or 5% off after a new rate either', async () => {
    const holds = fc.property(loans, fc.nat(400_000), ({ asked, count, rate, principal }, next) => {
      const agreement = { ...asked, count, balloon: 0n };
      const rates = [
        { from: 0, rate: rate % 400_000 },
        { from: dueDay(agreement, 20) + 3, rate: next },
      ];
      expectEven(
        partsOf(new Amortization(agreement, rates, agreement.start, principal), agreement, 20),
      );
    });
    await fc.assert(holds, { numRuns: 40 });
  });

  const MORTGAGE: Agreement = {
    ...scheduleOf({ count: 360, every: 1, step: 'months' }, day('2024-03-01')),
    dayCount: 'ACT/360',
    rounding: 'carry',
    repayment: ['fees', 'interest', 'principal'],
    early: 'next',
  };
  const DEAR = [{ from: 0, rate: 240_000 }];

  it('leaves at least an instalment for the balloon of one that is sized over more periods', () => {
    const agreement = { ...MORTGAGE, sizedOver: 362 };
    const sizes = sizesIn(new Amortization(agreement, DEAR, agreement.start, 80_000_00n));
    expect(sizes.at(-1)).toBeGreaterThan(2n * sizes[0]!);
  });

  it('is collected from checkpoints as it was printed, although its instalments rise', () => {
    const printed = sizesIn(new Amortization(MORTGAGE, DEAR, MORTGAGE.start, 80_000_00n));
    let amortization = new Amortization(MORTGAGE, DEAR, MORTGAGE.start, 80_000_00n);
    const collected = printed.map((_, i) => {
      const today = dueDay(MORTGAGE, i + 1);
      amortization.advanceTo(today);
      const amount = sum(Object.values(amortization.pay(amortization.due)));
      const { checkpoint, owed } = amortization;
      if (checkpoint)
        amortization = new Amortization(MORTGAGE, DEAR, today, owed.principal, { checkpoint });
      return amount;
    });
    expect(collected).toEqual(printed);
    expect(printed.at(-2)).toBeGreaterThan(printed[0]!);
  });
});

it('is unchanged on the day of the switch to rules version 2, whatever was paid', async () => {
  const holds = fc.property(
    agreements,
    rates,
    principals,
    payments,
    (agreement, rates, principal, payments) => {
      const rulesV2From = payments.reduce((today, [gap]) => today + gap, agreement.start);
      const [switched, unswitched] = [rulesV2From, Number.POSITIVE_INFINITY].map((from) => {
        const amortization = new Amortization(agreement, rates, agreement.start, principal, {
          rulesV2From: from,
        });
        let today = agreement.start;
        for (const [gap, amount] of payments) {
          today += gap;
          amortization.advanceTo(today);
          amortization.pay(amount);
        }
        return [amortization.owed, amortization.paid, amortization.due, amortization.accruedNotDue];
      });
      expect(switched).toEqual(unswitched);
    },
  );
  await fc.assert(holds, { numRuns: 300 });
});

const MONTHLY: Agreement = {
  ...scheduleOf({ count: 2, every: 1, step: 'months' }, day('2024-01-01')),
  dayCount: 'MONTH/12',
  rounding: 'even',
  repayment: ['fees', 'interest', 'principal'],
  early: 'next',
};

it('lets interest go on after the last due day', () => {
  const amortization = new Amortization(
    MONTHLY,
    [{ from: 0, rate: 120_000 }],
    MONTHLY.start,
    1_000_00n,
  );
  amortization.advanceTo(day('2024-05-16'));
  // Four months of 10.00, and 15 of May's 31 days.
  expect([amortization.due, amortization.payOff]).toEqual([1_040_00n, 1_044_84n]);
  expect(amortization.unpaidSince).toBe(day('2024-02-01'));
  expect(amortization.finish().map(({ interest }) => interest)).toEqual([
    10_00n,
    10_00n,
    10_00n,
    10_00n,
    4_84n,
  ]);
});

it('sizes the instalment for a new rate as if nothing had been paid ahead', () => {
  const agreement = { ...MONTHLY, count: 6 };
  const rates = [
    { from: 0, rate: 120_000 },
    { from: day('2024-01-20'), rate: 60_000 },
  ];
  const sizeAfter = (early: bigint) => {
    const amortization = new Amortization(agreement, rates, agreement.start, 1_000_00n);
    amortization.advanceTo(day('2024-01-10'));
    amortization.pay(early);
    const { principal, interest } = amortization.finish()[3]!;
    return principal + interest;
  };
  expect(sizeAfter(300_00n)).toBe(sizeAfter(0n));
});

it('allocates a prepayment on the day of the switch to rules version 2 as version 1 did', () => {
  const start = day('2023-12-25');
  const agreement: Agreement = {
    ...{ start, count: 7, every: 3, step: 'months', method: 'equal-instalments' },
    ...{ interestOnly: 0, balloon: 0n, sizedOver: 0, dayCount: 'ACT/360', rounding: 'carry' },
    ...{ repayment: ['principal', 'fees', 'interest'], early: 'next' },
  };
  const interestPaid = (rulesV2From: number) => {
    const amortization = new Amortization(agreement, [{ from: 0, rate: 85_100 }], start, 1560_74n, {
      rulesV2From,
    });
    amortization.pay(259_62n);
    amortization.advanceTo(start + 29);
    amortization.pay(8_74n);
    amortization.advanceTo(start + 80);
    amortization.pay(164_98n);
    return amortization.pay(27_45n).interest;
  };
  expect([Number.POSITIVE_INFINITY, start + 80, start + 79].map(interestPaid)).toEqual([
    1n,
    1n,
    0n,
  ]);
});

it('follows rules version 2 from the start if it is imported on the day of the switch', () => {
  const start = day('2023-12-25');
  const agreement: Agreement = {
    ...{ start, count: 12, every: 1, step: 'months', method: 'equal-instalments' },
    ...{ interestOnly: 0, balloon: 0n, sizedOver: 0, dayCount: 'ACT/360', rounding: 'carry' },
    ...{ repayment: ['principal', 'fees', 'interest'], early: 'next' },
  };
  const today = start + 20;
  const amortization = new Amortization(
    agreement,
    [{ from: 0, rate: 120_000 }],
    start,
    10_000_00n,
    {
      rulesV2From: today,
      imported: { day: today, arrears: [], fees: 0n, size: 0n },
    },
  );
  amortization.advanceTo(today);
  amortization.pay(800_00n);
  expect(amortization.pay(80_00n)).toEqual({ fees: 0n, interest: 0n, principal: 80_00n });
});
