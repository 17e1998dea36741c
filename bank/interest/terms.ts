import { min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import type { DayCount } from './day-count.ts';
import type { DepositRules } from './deposit-rules.ts';

/**
 * With `carry` a charge is rounded down, and the remainder goes into the next one. With `nearest`
 * each is rounded by itself, a half upwards, and with `even` a half goes to the even neighbour. The
 * diary keeps the places in these lists.
 */
export const ROUNDINGS = ['carry', 'nearest', 'even'] as const;
export const DEBTS = ['fees', 'interest', 'principal'] as const;
/** An early payment fills the coming instalments, or those at the end. */
export const EARLY = ['next', 'last'] as const;

export type Rounding = (typeof ROUNDINGS)[number];
export type Debt = (typeof DEBTS)[number];
/** An amount for each of a loan's debts, in minor units. */
export type Debts = Record<Debt, bigint>;

/** A rate is in millionths a year, so this is 1,000 %. It may be as far below 0. */
export const RATE_MAX = 10_000_000;

/** A product has these terms from a day on, until it gets others. */
export interface Terms {
  readonly product: number;
  readonly from: Day;
  /** The yearly rate in millionths: 82_500 is 8.25 %. */
  readonly rate: number;
  readonly dayCount: DayCount;
  readonly rounding: Rounding;
  /** A repayment pays these in this order. */
  readonly repayment: readonly Debt[];
  /** @default 'next' */
  readonly early?: (typeof EARLY)[number];
  /**
   * A borrower who is more days past due than this, on any loan, can't draw on one of this product.
   * The default is 0, except that a borrower's credit line 0 may then always be drawn.
   * A deposit closes without a penalty for so many days after it has renewed, by default 7.
   */
  readonly graceDays?: number;
  /** Only a product for deposits has these. */
  readonly deposit?: DepositRules;
  readonly late?: LateRules;
}

/** A product's instalment loans are treated so while they are in arrears. */
export interface LateRules {
  /** Overdue principal costs this many millionths a year on top of the loan's rate. */
  readonly penaltyRate: number;
  /** An instalment that is more than `feeDays` past due costs this fee, once. */
  readonly fee: bigint;
  readonly feeDays: number;
  /** From so many days past due on, interest is no income until it is paid. 0 means never. */
  readonly nonAccrualDays: number;
}

/** A product got this rate for days that were closed, from `from` until before `to`. */
export interface BackdatedRate extends Pick<Terms, 'product' | 'from' | 'rate'> {
  readonly to: Day;
  /** This day was open when it was entered. */
  readonly enteredOn: Day;
}

/** Gives one product's terms, as they would be if these rates had been entered in time. */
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

/** `all` must ascend by `from`. The result is undefined before the product's first terms. */
export function termsOn(all: readonly Terms[], product: number, day: Day): Terms | undefined {
  return all.findLast((terms) => terms.product === product && terms.from <= day);
}

export function roundingOn(all: readonly Terms[], product: number, day: Day): Rounding {
  return termsOn(all, product, day)?.rounding ?? 'carry';
}

/** Shares an amount out among debts. What is left over is in no part. */
export function allocate(amount: bigint, owed: Readonly<Debts>, order: readonly Debt[]): Debts {
  const paid = { fees: 0n, interest: 0n, principal: 0n };
  let left = amount;
  for (const debt of order) {
    paid[debt] = min(owed[debt], left);
    left -= paid[debt];
  }
  return paid;
}
