import { type Day, formatDay } from '../basics/dates.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { costOfDays, type Pricing, UNIT_PARTS } from '../interest/accrual.ts';
import { dueDay } from '../interest/periods.ts';
import { RATE_MAX, termsOn } from '../interest/terms.ts';
import { assertAmount } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import {
  type Agreement,
  assertAgreement,
  INSTALMENTS_MAX,
  isWithin,
  refuse,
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
  | 'dayOfMonth';

/** A loan as another system has it. It needs `count`, `instalment` or both. */
export interface RunningLoan extends Pick<NewInstalmentLoan, Shared> {
  /** All principal that is left, whether it is overdue or not. */
  readonly principal: bigint;
  readonly nextDue: Day;
  /** So many instalments are yet to fall due. */
  readonly count?: number;
  /** The other system would collect this much on the next due day. */
  readonly instalment?: bigint;
  /** The next instalment has the interest from this day on. The default is the due day before. */
  readonly interestFrom?: Day;
  /** Instalments that have fallen due lack this much, of which `arrearsInterest` is interest. */
  readonly arrears?: bigint;
  readonly arrearsInterest?: bigint;
  /** The oldest of them fell due on this day. */
  readonly arrearsSince?: Day;
  readonly fees?: bigint;
  /**
   * The figures are those of this day's morning. The default is the day as of which an import with
   * the same key has begun, and without one the open day.
   */
  readonly asOf?: Day;
}

/** A last instalment may be this much larger than the others, in place of one more that is tiny. */
const LAST_SHARE_MORE = 0.05;
/** A weekend with holidays moves a due day by up to so many days. */
const MOVED_DAYS_MAX = 4;

/** An old core may have moved one due day off a holiday. The loan here has no such days, and keeps its own. */
export function onDueDay(asked: RunningLoan): RunningLoan {
  const { nextDue, dayOfMonth, step } = asked;
  if (dayOfMonth === undefined || step !== 'months') return asked;
  const timing = { start: 0, count: 1, every: 1, step, firstDue: nextDue, dayOfMonth };
  const near = [0, 1, 2].map((number) => dueDay(timing, number));
  const own = near.find((day) => Math.abs(day - nextDue) <= MOVED_DAYS_MAX);
  return { ...asked, nextDue: own ?? nextDue };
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

export function agreementFor(
  institution: Institution,
  asked: RunningLoan,
  present: Present,
): Agreement {
  const { today } = present;
  const { principal, nextDue, instalment, arrears = 0n, arrearsInterest = 0n } = asked;
  const { arrearsSince, product } = asked;
  const terms = termsToOpenWith(institution, present, product);
  const { dayCount, rounding, repayment, early = 'next' } = terms;
  if (!isWithin(asked.margin ?? 0, -RATE_MAX, RATE_MAX))
    refuse('margin', 'must be -1000% to 1000%');
  if (nextDue < today)
    refuse(
      'next-due',
      `${asked.dayOfMonth ? `its due day ${formatDay(nextDue)} ` : ''}lies before ${formatDay(today)}, the day of the import; give the next day that is to come, and what is unpaid as arrears`,
    );
  for (const [field, amount] of Object.entries({
    instalment,
    arrears,
    'arrears-interest': arrearsInterest,
    fees: asked.fees,
  }))
    if (amount) assertAmount(field, amount);
  if (asked.arrears === undefined && arrearsSince !== undefined)
    refuse('arrears', 'missing, although they have a first day; give what is overdue, or 0');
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
      'must be the due day of the oldest unpaid instalment, up to the day of the import and before the next due day',
    );
  if (asked.count === undefined && !instalment)
    refuse('count', 'missing; give the instalments that are left, or their size');
  const schedule = scheduleOf(
    { ...asked, count: asked.count ?? 1, firstDue: nextDue },
    nextDue - 1,
  );
  const rules = { ...schedule, dayCount, rounding, repayment, early };
  const notDue = principal - arrears + arrearsInterest;
  assertAgreement(rules, notDue);
  const start = asked.interestFrom ?? Math.min(dueDay(rules, 0), today);
  if (start > today || !isWithin(nextDue - start, 1, WAIT_DAYS_MAX))
    refuse('interest-from', 'must be before the next due day, and not after the day of the import');
  const agreement = {
    ...rules,
    start,
    count: asked.count ?? countFor({ ...rules, start }, asked, notDue, present),
  };
  assertAgreement(agreement, notDue);
  return agreement;
}

/** Gives the number of equal instalments that repay the principal, at the first year's mean rate. */
function countFor(
  agreement: Agreement,
  asked: RunningLoan,
  principal: bigint,
  { terms, today }: Present,
): number {
  if (agreement.method !== 'equal-instalments')
    refuse('count', 'missing; a loan with equal principal needs it');
  if (agreement.balloon >= principal)
    refuse('count', 'missing; a loan that is all balloon needs it');
  const periods = 12;
  const now = [{ ...termsOn(terms, asked.product, today)!, from: 0 }];
  const parts = costOfDays(
    now,
    pricingFor(asked, agreement),
    dueDay(agreement, 1),
    dueDay(agreement, 1 + periods) - 1,
  );
  const rate = Number(parts) / Number(UNIT_PARTS) / periods;
  const [size, balloon] = [Number(asked.instalment), Number(agreement.balloon)];
  const exact =
    rate === 0
      ? (Number(principal) - balloon) / size
      : Math.log((size - balloon * rate) / (size - Number(principal) * rate)) / Math.log1p(rate);
  const count = Math.max(1, Math.ceil(exact - LAST_SHARE_MORE));
  if (count <= INSTALMENTS_MAX && exact >= 0) return count;
  return refuse(
    'instalment',
    `does not repay the loan in ${INSTALMENTS_MAX} instalments; check it and the rate, or give the count`,
  );
}
