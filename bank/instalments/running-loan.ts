import { type Day, formatDay } from '../basics/dates.ts';
import { refuse } from '../basics/error.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { costOfDays, EXACT_UNIT, type Pricing } from '../interest/accrual.ts';
import { type AccruedInterest, assertAccrued } from '../interest/accrued.ts';
import { dueDay } from '../interest/periods.ts';
import { RATE_MAX, termsOn } from '../interest/terms.ts';
import { assertAmount } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import {
  type Agreement,
  assertAgreement,
  INSTALMENTS_MAX,
  isWithin,
  WAIT_DAYS_MAX,
} from '../schedule/agreement.ts';
import { scheduleOf } from '../schedule/plan.ts';
import { timingIn } from './agreement.ts';
import type { NewInstalmentLoan } from './open.ts';

type Shared =
  | 'party'
  | 'number'
  | 'product'
  | 'margin'
  | 'fixedRate'
  | 'every'
  | 'step'
  | 'method'
  | 'balloon'
  | 'sizedOver'
  | 'dayOfMonth';

/**
 * A running loan to import from another system. It needs `count`, `instalment` or both. Amounts are
 * in minor units. Without `accrued`, the interest since `interestFrom` is computed.
 */
export interface RunningLoan extends Pick<NewInstalmentLoan, Shared>, AccruedInterest {
  /** All outstanding principal, including what is overdue. It may be 0 if interest or fees are owed. */
  readonly principal: bigint;
  readonly nextDue: Day;
  /** Number of instalments that have not fallen due yet. */
  readonly count?: number;
  /** Amount that the other system would collect on the next due day. */
  readonly instalment?: bigint;
  /** First day whose interest the next instalment includes. Defaults to the previous due day. */
  readonly interestFrom?: Day;
  /** Unpaid amount of the instalments that have fallen due. It includes `arrearsInterest`. */
  readonly arrears?: bigint;
  readonly arrearsInterest?: bigint;
  /** Due day of the oldest unpaid instalment. */
  readonly arrearsSince?: Day;
  readonly fees?: bigint;
  /**
   * The day at whose start the amounts are valid. Defaults to the day used by an earlier,
   * interrupted import of the same file, or else to the open business day.
   */
  readonly asOf?: Day;
}

/**
 * When the number of instalments is derived from their amount: the ratio by which the last may
 * exceed the others, to avoid a further, tiny one.
 */
const LAST_EXCESS_RATIO = 0.05;
/**
 * Maximum number of days by which a weekend and holidays can have moved a due day in the other
 * system.
 */
const MOVED_DAYS_MAX = 4;

/**
 * Moves `nextDue` back to `dayOfMonth` if the other system had shifted it for a holiday. Due days
 * here never shift.
 */
export function onDueDay(loan: RunningLoan): RunningLoan {
  const { nextDue, dayOfMonth, step } = loan;
  if (dayOfMonth === undefined || step !== 'months') return loan;
  const timing = { start: 0, count: 1, every: 1, step, firstDue: nextDue, dayOfMonth };
  const near = [0, 1, 2].map((number) => dueDay(timing, number));
  const own = near.find((day) => Math.abs(day - nextDue) <= MOVED_DAYS_MAX);
  return { ...loan, nextDue: own ?? nextDue };
}

export function pricingFor(
  { product, margin = 0, fixedRate }: RunningLoan,
  agreement: Agreement,
): Pricing {
  return {
    product,
    margin: fixedRate ?? margin,
    dueDate: 0,
    instalments: timingIn(agreement, fixedRate !== undefined),
  };
}

/**
 * Validates a running loan, and returns the agreement for its remaining instalments. Throws
 * `bad_input`.
 */
export function agreementFor(
  institution: Institution,
  loan: RunningLoan,
  present: BankState,
): Agreement {
  const { today } = present;
  const { principal, nextDue, instalment, arrears = 0n, arrearsInterest = 0n } = loan;
  const { arrearsSince, product } = loan;
  const terms = termsToOpenWith(institution, present, product);
  const { dayCount, rounding, repayment, early = 'next' } = terms;
  if (!isWithin(loan.margin ?? 0, -RATE_MAX, RATE_MAX)) refuse('margin', 'must be -1000% to 1000%');
  if (nextDue < today)
    refuse(
      'next-due',
      `${loan.dayOfMonth ? `its due day ${formatDay(nextDue)} ` : ''}is before ${formatDay(today)}, the day of the import; give the next coming due day, and give unpaid instalments as arrears`,
    );
  for (const [field, amount] of Object.entries({
    instalment,
    arrears,
    'arrears-interest': arrearsInterest,
    fees: loan.fees,
  }))
    if (amount) assertAmount(field, amount);
  assertAccrued(loan);
  if (loan.arrears === undefined && arrearsSince !== undefined)
    refuse('arrears', 'missing, although their first day is given; give the overdue amount, or 0');
  if (arrearsInterest > arrears)
    refuse('arrears-interest', 'is more than the arrears, of which it is a part');
  if (arrears - arrearsInterest > principal)
    refuse('arrears', 'have more principal than is left; the principal includes what is overdue');
  if (
    arrears > 0n &&
    !isWithin(Math.min(today, nextDue - 1) - (arrearsSince ?? Number.NaN), 0, WAIT_DAYS_MAX)
  )
    refuse(
      'arrears-since',
      'must be the due day of the oldest unpaid instalment, no later than the day of the import, and before the next due day',
    );
  if (loan.count === undefined && !instalment)
    refuse('count', 'missing; give the number of instalments left, or the instalment amount');
  const schedule = scheduleOf({ ...loan, count: loan.count ?? 1, firstDue: nextDue }, nextDue - 1);
  const rules = { ...schedule, dayCount, rounding, repayment, early };
  const notDue = principal - arrears + arrearsInterest;
  assertAgreement(rules, notDue);
  const start = loan.interestFrom ?? Math.min(dueDay(rules, 0), today);
  if (start > today || !isWithin(nextDue - start, 1, WAIT_DAYS_MAX))
    refuse('interest-from', 'must be before the next due day, and not after the day of the import');
  const agreement = {
    ...rules,
    start,
    count: loan.count ?? countFor({ ...rules, start }, loan, notDue, present),
  };
  assertAgreement(agreement, notDue);
  return agreement;
}

/**
 * Derives the number of remaining instalments of an imported loan from its instalment amount, by
 * the annuity formula. It uses the mean interest rate of 12 periods.
 */
function countFor(
  agreement: Agreement,
  loan: RunningLoan,
  principal: bigint,
  { terms, today }: BankState,
): number {
  if (agreement.method !== 'equal-instalments')
    refuse('count', 'missing; a loan with equal principal needs it');
  if (agreement.balloon >= principal)
    refuse('count', 'missing; a loan that is all balloon needs it');
  const periods = 12;
  const now = [{ ...termsOn(terms, loan.product, today)!, from: 0 }];
  const cost = costOfDays(
    now,
    pricingFor(loan, agreement),
    dueDay(agreement, 1),
    dueDay(agreement, 1 + periods) - 1,
  );
  const rate = Number(cost) / Number(EXACT_UNIT) / periods;
  const [size, balloon] = [Number(loan.instalment), Number(agreement.balloon)];
  const exact =
    rate === 0
      ? (Number(principal) - balloon) / size
      : Math.log((size - balloon * rate) / (size - Number(principal) * rate)) / Math.log1p(rate);
  const count = Math.max(1, Math.ceil(exact - LAST_EXCESS_RATIO));
  if (count <= INSTALMENTS_MAX && exact >= 0) return count;
  return refuse(
    'instalment',
    `does not repay the loan in ${INSTALMENTS_MAX} instalments; check it and the rate, or give the count`,
  );
}
