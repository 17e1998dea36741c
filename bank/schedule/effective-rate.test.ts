// The figures are those of the European Commission's "Examples of the calculation of the APRC"
// (aprc-examples-calculation_en.pdf, 2015), as the tests of rimas-kudelis/php-apr-calculator quote
// them. They are for Directive 2014/17/EU, whose equation is that of Directive 2008/48/EC. Each
// loan is of 200,000.00 over 20 years, with a fee of 4,000.00 at the payout.
import { expect, it } from 'vitest';
import { parseDay } from '../basics/dates.ts';
import { dueDay } from '../interest/periods.ts';
import { effectiveRateOf, planLoan } from './plan.ts';

const day = (text: string) => parseDay('day', text);
const MONTHLY = { start: day('2012-01-12'), count: 240, every: 1, step: 'months' } as const;

it.each([
  ['1', {}, 1_432_86n, '6.434412'],
  ['2, case 1', { firstDue: day('2012-02-15') }, 1_433_57n, '6.434185'],
  ['2, case 2', { start: day('2013-01-12'), firstDue: day('2013-02-15') }, 1_433_56n, '6.434111'],
  ['2, case 3', { firstDue: day('2012-02-15'), every: 12, count: 20 }, 16_541_86n, '6.282070'],
  ['3', {}, 1_432_86n + 16_67n, '6.588554'],
  ['4', {}, 1_432_86n + 166_67n, '7.946625'],
  ['5', {}, 1_490_18n, '6.961575'],
])("gives the rate of the Commission's example %s for its payments", (_, more, amount, percent) => {
  const timing = { ...MONTHLY, ...more };
  const payments = Array.from({ length: timing.count }, (_, i) => ({
    due: dueDay(timing, i + 1),
    amount,
  }));
  expect((100 * effectiveRateOf(timing, 196_000_00n, payments)).toFixed(6)).toBe(percent);
});

// The Commission keeps its last instalment equal, although rounding leaves about a euro for it.
// That changes the rate in its fifth decimal.
it.each([
  ['1', {}, 64_344],
  ['3', { instalmentFee: 16_67n }, 65_886],
  ['4', { instalmentFee: 166_67n }, 79_466],
  ['6', { finalFee: 100_00n }, 64_364],
  ['7', { count: 180, sizedOver: 360 }, 64_095],
])("plans the loan of the Commission's example %s", (_, more, rate) => {
  const asked = { ...MONTHLY, principal: 200_000_00n, rate: 60_000, fee: 4_000_00n, ...more };
  const { effectiveRate, schedule } = planLoan({ ...asked, dayCount: 'MONTH/12' });
  expect(schedule[0]!.principal + schedule[0]!.interest).toBe(
    'sizedOver' in more ? 1_199_10n : 1_432_86n,
  );
  expect(effectiveRate).toBe(rate);
});
