import { expect, it } from 'vitest';
import { formatDay, parseDay } from '../basics/dates.ts';
import { type PlanRequest, planLoan } from './plan.ts';

const LOAN: PlanRequest = {
  principal: 1_200_00n,
  rate: 120_000,
  start: parseDay('start', '2026-01-31'),
  count: 3,
  every: 1,
  step: 'months',
  dayCount: 'MONTH/12',
};
const rowsOf = (fields: Partial<PlanRequest>) =>
  planLoan({ ...LOAN, ...fields }).schedule.map(({ principal, interest }) => [principal, interest]);

it('counts due days from the start', () => {
  const days = planLoan(LOAN).schedule.map(({ due }) => formatDay(due));
  expect(days).toEqual(['2026-02-28', '2026-03-31', '2026-04-30']);
});

it('gives MONTH/12 the same interest for periods that are four days apart in length', () => {
  const start = parseDay('start', '2026-02-01');
  const rows = rowsOf({ principal: 10n ** 30n, start, every: 13, count: 12, interestOnly: 11 });
  expect(new Set(rows.map(([, interest]) => interest))).toEqual(new Set([13n * 10n ** 28n]));
});

it('repays equal principal, after periods of interest alone', () => {
  expect(rowsOf({ method: 'equal-principal', count: 4, interestOnly: 1 })).toEqual([
    [0n, 12_00n],
    [400_00n, 12_00n],
    [400_00n, 8_00n],
    [400_00n, 4_00n],
  ]);
});

it('leaves a balloon for the last due day, beside an equal instalment', () => {
  // A spreadsheet's PMT(1%, 3, -1200, 600) is 210.0133.
  expect(rowsOf({ balloon: 600_00n })).toEqual([
    [198_01n, 12_00n],
    [199_99n, 10_02n],
    [802_00n, 8_02n],
  ]);
});

it('takes a single payment at the end, and a rate of 0', () => {
  expect(rowsOf({ count: 1, every: 6 })).toEqual([[1_200_00n, 72_00n]]);
  expect(rowsOf({ rate: 0, principal: 100n })).toEqual([
    [33n, 0n],
    [33n, 0n],
    [34n, 0n],
  ]);
});

it('gives the cost, and the rate compounded over a year', () => {
  const { interest, effectiveRate } = planLoan({ ...LOAN, interestOnly: 2 });
  expect([interest, effectiveRate]).toEqual([36_00n, Math.round((1.01 ** 12 - 1) * 1e6)]);
  expect(planLoan({ ...LOAN, rate: 0 }).effectiveRate).toBe(0);
});

it.each([
  ['2026-01-05', 7, 52],
  ['2028-01-03', 14, 26],
  ['2026-01-05', 28, 13],
  ['2026-01-05', 10, 36.5],
  ['2028-01-03', 10, 36.6],
])(
  'from %s has a year of periods of %i days that the EU directive gives: %d',
  (start, every, perYear) => {
    const timing = { start: parseDay('start', start), every, step: 'days' } as const;
    const plan = planLoan({
      ...LOAN,
      ...timing,
      dayCount: 'ACT/360',
      rate: 360_000,
      interestOnly: 2,
    });
    // A day costs a thousandth.
    expect(plan.effectiveRate).toBe(Math.round(((1 + every / 1_000) ** perYear - 1) * 1e6));
  },
);

it.each<[Partial<PlanRequest>, string]>([
  [{ count: 0 }, 'count'],
  [{ count: 601 }, 'count'],
  [{ count: 600, every: 600 }, 'count'],
  [{ every: 0 }, 'every'],
  [{ step: 'days' }, 'every'],
  [{ interestOnly: 3 }, 'interest-only'],
  [{ balloon: 1_200_01n }, 'balloon'],
  [{ sizedOver: 3 }, 'sized-over'],
  [{ sizedOver: 9, balloon: 1n }, 'sized-over'],
  [{ principal: 0n }, 'principal'],
  [{ rate: -1 }, 'rate'],
])('refuses %o', (fields, field) => {
  expect(() => planLoan({ ...LOAN, ...fields })).toThrow(new RegExp(`^${field}: `));
});
