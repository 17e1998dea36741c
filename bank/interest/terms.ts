import { min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { DayCount } from './day-count.ts';
import type { DepositRules } from './deposit-rules.ts';

/**
 * The rounding modes for interest. `carry` rounds down and adds the remainder to the next charge,
 * `nearest` rounds half up, and `even` half to even. The indexes of this list, `DEBTS` and `EARLY`
 * are stored, so never reorder them.
 */
export const ROUNDINGS = ['carry', 'nearest', 'even'] as const;
export const DEBTS = ['fees', 'interest', 'principal'] as const;
/** Which instalments a prepayment pays first: the next ones or the last ones. */
export const EARLY = ['next', 'last'] as const;

export type Rounding = (typeof ROUNDINGS)[number];
export type Debt = (typeof DEBTS)[number];
/** An amount for each of a loan's debts, in minor units. */
export type Debts = Record<Debt, bigint>;

/** Largest magnitude of a yearly rate, in millionths: 1,000 %. */
export const RATE_MAX = 10_000_000;

/** A loan or deposit product's terms from the day `from` on, until later terms replace them. */
export interface Terms {
  readonly product: number;
  readonly from: Day;
  /** The yearly rate in millionths: 82_500 is 8.25 %. */
  readonly rate: number;
  readonly dayCount: DayCount;
  readonly rounding: Rounding;
  /**
   * Order of payment allocation. A credit line pays its three debts in exactly this order. An
   * instalment loan pays its due instalments oldest first, and uses the order only for interest and
   * principal within each. It pays ordinary fees before the due instalments if `fees` is first, and
   * otherwise after them. Late charges follow both (since version 3 of the loan rules). Instalments
   * that are not yet due come last.
   */
  readonly repayment: readonly Debt[];
  /** Whether a prepayment pays the next instalments or the last ones. @default 'next' */
  readonly early?: (typeof EARLY)[number];
  /**
   * For loans: a borrower who is more days past due than this, on any loan, can't draw on a loan of
   * this product. If undefined it is 0, except that the borrower's default credit line (loan number
   * 0) may then always be drawn.
   * For deposits: the days after a renewal in which closing costs no penalty. The default is 7.
   */
  readonly graceDays?: number;
  /** True if current accounts that are overdrawn without ever having had a limit bear this rate. */
  readonly unarrangedOverdrafts?: boolean;
  /** The rules of a deposit product. Undefined for a loan product. */
  readonly deposit?: DepositRules;
  readonly late?: LateRules;
}

/**
 * A product's terms for instalment loans in arrears: penalty interest, late fee and non-accrual.
 */
export interface LateRules {
  /** Penalty interest on overdue principal, in millionths a year, on top of the loan's rate. */
  readonly penaltyRate: number;
  /**
   * Late fee in minor units, charged once for an instalment that is more than `feeDays` past due.
   */
  readonly fee: bigint;
  readonly feeDays: number;
  /**
   * Days past due from which a loan is on non-accrual: its interest is not income until it is paid.
   * 0 means never.
   */
  readonly nonAccrualDays: number;
}

/** A product's rate that was entered retroactively for the closed days [from, to). */
export interface BackdatedRate extends Pick<Terms, 'product' | 'from' | 'rate'> {
  readonly to: Day;
  /** The business day that was open when the rate was entered. */
  readonly enteredOn: Day;
}

/**
 * Returns one product's terms as they would be if the backdated `rates` had been entered in time.
 */
export function withBackdated(
  all: readonly Terms[],
  rates: readonly BackdatedRate[],
  product: number,
): Terms[] {
  const terms = all.filter((one) => one.product === product);
  const own = rates.filter((one) => one.product === product);
  if (own.length === 0) return terms;
  const days = new Set([
    ...terms.map(({ from }) => from),
    ...own.flatMap((one) => [one.from, one.to]),
  ]);
  return [...days]
    .sort((a, b) => a - b)
    .map((from) => {
      const found = termsOn(terms, product, from)!;
      const { rate } = own.findLast((one) => one.from <= from && from < one.to) ?? found;
      return { ...found, from, rate };
    });
}

/**
 * Returns the product's terms in force on `day`, or undefined before its first terms. `all` must
 * ascend by `from`.
 */
export function termsOn(all: readonly Terms[], product: number, day: Day): Terms | undefined {
  return all.findLast((terms) => terms.product === product && terms.from <= day);
}

export function roundingOn(all: readonly Terms[], product: number, day: Day): Rounding {
  return termsOn(all, product, day)?.rounding ?? 'carry';
}

/**
 * Allocates a credit line's repayment to the debts in `order`, each in full before the next. Any
 * excess is not allocated.
 */
export function allocate(amount: bigint, owed: Readonly<Debts>, order: readonly Debt[]): Debts {
  const paid = { fees: 0n, interest: 0n, principal: 0n };
  let left = amount;
  for (const debt of order) {
    paid[debt] = min(owed[debt], left);
    left -= paid[debt];
  }
  return paid;
}

/**
 * Divides with the given rounding mode, where `carry` rounds down. The divisor must be positive.
 */
export function divide(dividend: bigint, divisor: bigint, rounding: Rounding): bigint {
  const towardsZero = dividend / divisor;
  const floor = towardsZero * divisor > dividend ? towardsZero - 1n : towardsZero;
  if (rounding === 'carry') return floor;
  const twice = 2n * (dividend - floor * divisor);
  const halfGoesUp = rounding === 'nearest' || floor % 2n !== 0n;
  return twice > divisor || (twice === divisor && halfGoesUp) ? floor + 1n : floor;
}
