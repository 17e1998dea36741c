import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { daysFrom, parseDay, partsOf } from '../basics/dates.ts';
import { EXACT_UNIT, endOfCharge, interestOf, rounded } from './accrual.ts';
import { DAY_COUNTS } from './day-count.ts';
import { type LineEvent, replayLine } from './line-replay.ts';
import { DEBTS, type Terms } from './terms.ts';

const day = (text: string) => parseDay('day', text);
const PRICING = { product: 1, margin: 0, dueDate: 1 };
const termsOf = (some: Partial<Terms>): Terms[] => [
  {
    product: 1,
    from: 1,
    rate: 82_500,
    dayCount: '30E/360',
    rounding: 'nearest',
    repayment: DEBTS,
    ...some,
  },
];

// The figures are those of example 17.3 of the LOAN procedure in the SAS/ETS User's Guide.
describe('a published loan of 240,000 at 8.25 %', () => {
  const first = day('1992-12-01');
  function repaid(monthly: bigint, months: number) {
    const dueDays = daysFrom(first + 1, first + 31 * months)
      .filter((one) => partsOf(one).date === 1)
      .slice(0, months);
    // The last payment takes what is left.
    const payments = dueDays.map(
      (one, i): LineEvent => ({
        day: one,
        kind: 'repayment',
        amount: i < months - 1 ? monthly : 2n * monthly,
      }),
    );
    const events = [{ day: first, kind: 'draw', amount: 240_000_00n } as const, ...payments];
    const { paid, principals } = replayLine(termsOf({}), PRICING, events, first, dueDays.at(-1)!);
    return { ...paid, lastPrincipal: principals.at(-2)! };
  }

  it('costs 409,094.17 with 1,803.04 a month', () => {
    expect(repaid(1_803_04n, 360)).toMatchObject({ interest: 409_094_17n, principal: 240_000_00n });
  });

  it('costs 183,650.70 in 184 payments with 500 more', () => {
    const { interest, principal, lastPrincipal } = repaid(2_303_04n, 184);
    expect([interest, principal]).toEqual([183_650_70n, 240_000_00n]);
    expect(lastPrincipal > 0n && lastPrincipal < 2_303_04n).toBe(true);
  });
});

it('a correction adds the interest of the days since its value date', async () => {
  const someDay = fc.integer({ min: 20_000, max: 20_100 });
  await fc.assert(
    fc.property(
      fc.constantFrom(...DAY_COUNTS),
      someDay,
      someDay,
      someDay,
      fc.bigInt(-1_000n, 1_000n),
      (dayCount, a, b, split, amount) => {
        const terms = [
          ...termsOf({ dayCount }),
          ...termsOf({ dayCount, from: 20_050, rate: 31_415 }),
        ];
        const [countsFrom, booked] = [Math.min(a, b), Math.max(a, b)];
        const interest = (on: number, first: number, last: number) =>
          interestOf(
            terms,
            PRICING,
            { opening: 1_000n, movements: [{ day: on, countsFrom, amount }] },
            first,
            last,
          );
        expect(interest(booked, 20_000, split) + interest(booked, split + 1, 20_101)).toBe(
          interest(countsFrom, 20_000, 20_101),
        );
      },
    ),
  );
});

it.each([
  [EXACT_UNIT * 3n - 1n, 'carry', { amount: 2n, carried: EXACT_UNIT - 1n, dropped: 0n }],
  [-1n, 'carry', { amount: -1n, carried: EXACT_UNIT - 1n, dropped: 0n }],
  [EXACT_UNIT / 2n, 'nearest', { amount: 1n, carried: 0n, dropped: -EXACT_UNIT / 2n }],
  [EXACT_UNIT / 2n - 1n, 'nearest', { amount: 0n, carried: 0n, dropped: EXACT_UNIT / 2n - 1n }],
] as const)('%s fractions of a minor unit are rounded by %s', (parts, rounding, result) => {
  expect(rounded(parts, rounding)).toEqual(result);
});

it('a charge ends on the day before the next due day at the latest', () => {
  const end = (first: string, last: string) => endOfCharge(PRICING, day(first), day(last));
  expect([end('2024-02-01', '2024-03-05'), end('2024-02-01', '2024-02-10')]).toEqual([
    day('2024-02-29'),
    day('2024-02-10'),
  ]);
});

it.each([
  [29, '2023-02-01', '2023-02-27'],
  [29, '2024-02-01', '2024-02-28'],
  [28, '2024-02-01', '2024-02-27'],
  [30, '2024-02-29', '2024-03-29'],
  [31, '2024-03-31', '2024-04-29'],
  [31, '2024-04-30', '2024-05-30'],
])('with due day %i the charge from %s ends on %s', (dueDate, first, last) => {
  expect(endOfCharge({ ...PRICING, dueDate }, day(first), day(first) + 99)).toBe(day(last));
});
