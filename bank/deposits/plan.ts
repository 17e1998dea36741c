import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { rounded } from '../interest/accrual.ts';
import { earnedOver, postingDayAfter, taxesOn } from '../interest/deposit-interest.ts';
import { assertRules } from '../interest/deposit-product.ts';
import type { DepositRules } from '../interest/deposit-rules.ts';
import { DEBTS, type Terms } from '../interest/terms.ts';
import type { PostedInterest } from './quote.ts';

export interface DepositPlanRequest
  extends Partial<Omit<DepositRules, 'codes' | 'payOut' | 'penalty'>>,
    Partial<Pick<Terms, 'dayCount' | 'rounding'>> {
  readonly amount: bigint;
  /** The yearly rate in millionths. */
  readonly rate: number;
  /** The first day that earns interest. */
  readonly start: Day;
  readonly maturity: Day;
}

export interface DepositPlan {
  readonly postings: readonly PostedInterest[];
  readonly interest: bigint;
  readonly tax: bigint;
  /**
   * The annual percentage yield (APY) as in US Regulation DD, in millionths. Computed as if no tax
   * were withheld.
   */
  readonly yearlyYield: number;
}

const TERM_DAYS_MAX = 36_600;
const DEFAULTS = {
  post: 'maturity',
  compound: 'posted',
  tiers: [],
  bands: false,
  tax: 0,
  surcharges: [],
} as const;

/**
 * Projects the interest payments, tax and yield of a term deposit whose interest is added to its
 * balance. Books nothing. Defaults to simple interest by ACT/365, paid at maturity.
 */
export function planDeposit(request: DepositPlanRequest): DepositPlan {
  const {
    amount,
    rate,
    start,
    maturity,
    dayCount = 'ACT/365',
    rounding = 'even',
    ...chosen
  } = request;
  if (amount <= 0n || amount > 10n ** 30n)
    throw new BankError('bad_input', 'amount: must be more than 0, and at most 10^30 minor units');
  assertTerm(start, maturity);
  const rules = {
    ...DEFAULTS,
    ...chosen,
    payOut: false,
    codes: { deposit: 1, accrued: 2, expense: 3, tax: 4 },
  };
  const terms = {
    product: 1,
    from: start,
    rate,
    dayCount,
    rounding,
    repayment: DEBTS,
    deposit: rules,
  };
  assertRules('', terms);
  const postings = postingsOf(request, terms);
  const total = (all: readonly PostedInterest[], field: 'gross' | 'tax') =>
    all.reduce((sum, one) => sum + one[field], 0n);
  const untaxed = postingsOf(request, { ...terms, deposit: { ...rules, tax: 0 } });
  const growth = Math.log1p(Number(total(untaxed, 'gross')) / Number(amount));
  const yearlyYield = Math.round(Math.expm1((growth * 365) / (maturity - start)) * 1_000_000);
  return { postings, interest: total(postings, 'gross'), tax: total(postings, 'tax'), yearlyYield };
}

function postingsOf(
  { amount, start, maturity }: DepositPlanRequest,
  terms: Terms,
): PostedInterest[] {
  const contract = { product: terms.product, firstDay: start, maturity, fixedRate: null };
  const [all, rules] = [[terms], terms.deposit!];
  const postings: PostedInterest[] = [];
  for (let [from, opening, carried] = [start, amount, 0n]; from < maturity;) {
    const to = postingDayAfter(contract, rules, from) - 1;
    const gross = rounded(
      carried + earnedOver(all, contract, { opening, movements: [] }, from, to),
      terms.rounding,
    );
    const tax = taxesOn(gross.amount, rules).reduce((sum, part) => sum + part);
    postings.push({ from, to, gross: gross.amount, tax });
    [from, opening, carried] = [to + 1, opening + gross.amount - tax, gross.carried];
  }
  return postings;
}

export function assertTerm(start: Day, maturity: Day): void {
  if (Number.isInteger(maturity) && maturity > start && maturity - start <= TERM_DAYS_MAX) return;
  throw new BankError(
    'bad_input',
    `until: must be after ${formatDay(start)}, the deposit's first day, and within 100 years`,
  );
}
