// The figures are from 12 CFR 1030 (Regulation DD), appendix A. It gives numbers of days, and the
// dates are ours.
import { expect, it } from 'vitest';
import { parseDay } from '../basics/dates.ts';
import { rounded } from './accrual.ts';
import { earnedOver } from './deposit-interest.ts';
import type { DepositRules } from './deposit-rules.ts';
import type { Terms } from './terms.ts';

const FIRST = parseDay('day', '2025-01-01');

/** Each rate, in millionths, comes with the number of days after which it begins. */
function earned(
  opening: bigint,
  days: number,
  rates: [after: number, rate: number][],
  rules: Partial<DepositRules> = {},
): bigint {
  const deposit = { compound: 'daily', tiers: [], bands: false, ...rules };
  const terms = rates.map(
    ([after, rate]) =>
      ({ product: 1, from: FIRST + after, rate, dayCount: 'ACT/365', deposit }) as Terms,
  );
  const contract = { product: 1, firstDay: FIRST, maturity: null, fixedRate: null };
  const parts = earnedOver(terms, contract, { opening, movements: [] }, FIRST, FIRST + days - 1);
  return rounded(parts, 'even').amount;
}

it('compounds daily through a stepped rate (part I.B, example 1)', () => {
  expect(
    earned(1_000_00n, 183, [
      [0, 50_000],
      [91, 55_000],
    ]),
  ).toBe(26_68n);
});

it('gives each band of a balance its own rate (part I.D, method B)', () => {
  const tiers = [
    { above: 2_500_00n, rate: 55_000 },
    { above: 15_000_00n, rate: 57_500 },
  ];
  expect(earned(100_000_00n, 365, [[0, 52_500]], { tiers, bands: true })).toBe(5_871_79n);
});

it('accrues thirty days without compounding (part II.B)', () => {
  expect(earned(1_000_00n, 30, [[0, 50_000]], { compound: 'posted' })).toBe(4_11n);
});
