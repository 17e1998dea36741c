// The figures are from the tests of Apache Fineract (Apache License 2.0). Each case names its own.
import { expect, it } from 'vitest';
import { formatDay, parseDay } from '../basics/dates.ts';
import type { Agreement } from './agreement.ts';
import { Amortization } from './amortization.ts';
import type { Change } from './change.ts';
import { scheduleOf } from './plan.ts';

const day = (text: string) => parseDay('day', text);

function loanOf(
  start: string,
  principal: bigint,
  count: number,
  rate: number,
  more: Partial<Agreement> = {},
) {
  const agreement: Agreement = {
    ...scheduleOf({ count, every: 1, step: 'months' }, day(start)),
    ...{ dayCount: 'MONTH/12', rounding: 'even', early: 'next' },
    repayment: ['fees', 'interest', 'principal'],
    ...more,
  };
  return (...coming: Change[]) =>
    new Amortization(agreement, [{ from: 0, rate }], agreement.start, principal, {
      futureTerms: coming,
    });
}

const hundred = loanOf('2024-01-01', 100_00n, 6, 70_000);
const rowsOf = (amortization: Amortization) =>
  amortization
    .finish()
    .map(({ principal, interest }) => `${principal}+${interest}`)
    .join(' ');
const duesOf = (amortization: Amortization) =>
  amortization
    .finish()
    .map(({ due, principal, interest }) => `${formatDay(due).slice(5)}:${principal + interest}`)
    .join(' ');

// ProgressiveEMICalculatorTest, test_interestPause…. Fineract gives a day the interest of the night
// before it, and Evenkeel that of the night after. So each of these pauses is one day earlier here.
it.each([
  ['2024-02-05', '2024-02-10', '1643+58 1662+39 1662+39 1672+29 1681+20 1680+10'],
  ['2024-02-10', '2024-03-10', '1643+58 1688+13 1673+28 1672+29 1682+19 1642+10'],
  ['2024-02-01', '2024-02-05', '1645+56 1659+42 1662+39 1672+29 1681+20 1681+10'],
  ['2024-01-10', '2024-01-31', '1684+17 1652+49 1662+39 1672+29 1682+19 1648+10'],
  ['2024-02-01', '2024-02-29', '1645+56 1699+2 1662+39 1672+29 1682+19 1640+10'],
])('pauses interest from %s to %s as Fineract does', (from, to, rows) => {
  expect(rowsOf(hundred({ day: day(from) - 1, pauseUntil: day(to) - 1 }))).toBe(rows);
});

it('spreads arrears as the re-amortization of Fineract does (LoanReAmortization.feature, C4304)', () => {
  const amortization = hundred();
  amortization.advanceTo(day('2024-02-01'));
  amortization.pay(17_01n);
  amortization.advanceTo(day('2024-03-15'));
  amortization.change({ day: day('2024-03-15'), arrears: 'spread' });
  expect([amortization.due, amortization.unpaidSince]).toEqual([0n, null]);
  expect(rowsOf(amortization)).toBe('1643+58 0+0 2034+98 2095+37 2107+25 2121+12');
});

// LoanReschedule.feature, "multiple installments". Fineract names the first instalment that
// changes.
it.each([
  [{ nextDue: day('2023-09-15') }, '08-01:100000 09-15:100000 10-15:100000'],
  [{ count: 4 }, '08-01:100000 09-01:50000 10-01:50000 11-01:50000 12-01:50000'],
  [{ holiday: 1 }, '08-01:100000 10-01:100000 11-01:100000'],
])('reschedules by %o as Fineract does', (terms, dues) => {
  expect(duesOf(loanOf('2023-07-01', 3_000_00n, 3, 0)({ day: day('2023-08-01'), ...terms }))).toBe(
    dues,
  );
});

it('only moves the instalments in a holiday without interest', () => {
  const holiday = { day: day('2024-02-20'), holiday: 2, withoutInterest: true };
  expect(rowsOf(hundred(holiday))).toBe(rowsOf(hundred()));
  expect(duesOf(hundred(holiday))).toMatch(/^02-01:1701 05-01:1701 06-01/);
});

it("spreads a holiday's interest over the instalments, and charges none on it", () => {
  const amortization = loanOf(
    '2024-01-01',
    12_000_00n,
    12,
    120_000,
  )({ day: day('2024-01-10'), holiday: 3 });
  const rows = amortization.finish();
  expect(rows[0]).toMatchObject({ due: day('2024-05-01'), interest: 480_00n });
  expect(new Set(rows.slice(0, -1).map((row) => row.principal + row.interest)).size).toBe(1);
  expect(rows.at(-1)!.due).toBe(day('2025-04-01'));
});

it('keeps the last day of the month through a holiday', () => {
  const amortization = loanOf('2023-12-31', 300_00n, 3, 0)({ day: day('2024-01-05'), holiday: 1 });
  expect(duesOf(amortization)).toBe('02-29:10000 03-31:10000 04-30:10000');
});

it.each(['next', 'last'] as const)(
  'lowers the instalment by an early payment, under %s',
  (early) => {
    const amortization = loanOf('2024-01-01', 600_00n, 6, 0, { early })();
    amortization.advanceTo(day('2024-01-15'));
    amortization.pay(300_00n);
    amortization.change({ day: day('2024-01-15'), lowersInstalment: true });
    expect(duesOf(amortization)).toBe(
      '01-15:30000 02-01:5000 03-01:5000 04-01:5000 05-01:5000 06-01:5000 07-01:5000',
    );
  },
);

it('gives a long first period the interest of its whole periods and of the days before', () => {
  const firstOf = (firstDue: string) =>
    loanOf('2024-01-21', 3_100_00n, 4, 120_000, { firstDue: day(firstDue) })().finish()[0]!
      .interest;
  expect([firstOf('2024-02-01'), firstOf('2024-03-01'), firstOf('2024-05-01')]).toEqual([
    11_00n,
    42_00n,
    104_00n,
  ]);
});
