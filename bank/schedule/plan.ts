import type { Day } from '../basics/dates.ts';
import { BankError, refuse } from '../basics/error.ts';
import { partsBetween, YEAR_PARTS } from '../interest/day-count.ts';
import { type DueTiming, dueDay, indexOn } from '../interest/periods.ts';
import { DEBTS, RATE_MAX } from '../interest/terms.ts';
import { type Agreement, assertAgreement, type Schedule } from './agreement.ts';
import { Amortization } from './amortization.ts';
import type { Instalment } from './rows.ts';

/**
 * A repayment plan as requested. By default it has equal instalments, no interest-only period and
 * no balloon.
 */
export type NewSchedule = Pick<Schedule, 'count' | 'every' | 'step'> & Partial<Schedule>;

export interface PlanRequest extends NewSchedule, Pick<Agreement, 'dayCount'> {
  readonly start: Schedule['start'];
  readonly principal: bigint;
  /** The yearly rate in millionths. */
  readonly rate: number;
  /** @default 'even' */
  readonly rounding?: Agreement['rounding'];
  /**
   * Fee paid at the payout, in minor units. `instalmentFee` is paid with each instalment,
   * `finalFee` with the last.
   */
  readonly fee?: bigint;
  readonly instalmentFee?: bigint;
  readonly finalFee?: bigint;
}

/** A quote for an instalment loan: its schedule, total cost and effective rate. */
export interface Plan {
  readonly schedule: readonly Omit<Instalment, 'paid'>[];
  /** Total interest over the loan's life, in minor units. */
  readonly interest: bigint;
  readonly fees: bigint;
  /**
   * Annual percentage rate of charge, in millionths: the rate at which instalments and fees
   * discount to the principal.
   */
  readonly effectiveRate: number;
}

/**
 * Computes the schedule and cost of a loan that is paid out on its start day and repaid on time.
 * Books nothing.
 */
export function planLoan(request: PlanRequest): Plan {
  const { principal, rate, start, dayCount, rounding = 'even' } = request;
  if (principal <= 0n) throw new BankError('bad_input', 'principal: must be more than 0');
  if (principal > 10n ** 30n)
    throw new BankError('bad_input', 'principal: must be at most 10^30 minor units');
  if (!Number.isInteger(rate) || rate < 0 || rate > RATE_MAX)
    throw new BankError('bad_input', 'rate: must be 0% to 1000%');
  const { fee = 0n, instalmentFee = 0n, finalFee = 0n } = request;
  for (const [field, amount] of [
    ['fee', fee],
    ['instalment-fee', instalmentFee],
    ['final-fee', finalFee],
  ] as const)
    if (amount < 0n || amount >= principal)
      refuse(field, 'must be 0 or more, and less than the principal');
  const rules = { dayCount, rounding, repayment: DEBTS, early: 'next' } as const;
  const agreement = { ...scheduleOf(request, start), ...rules };
  assertAgreement(agreement, principal);
  const rows = new Amortization(agreement, [{ from: start, rate }], start, principal).finish();
  const schedule = rows.map(({ due, principal, interest }) => ({ due, principal, interest }));
  const interest = schedule.reduce((sum, row) => sum + row.interest, 0n);
  const payments = schedule.map((row, i) => ({
    due: row.due,
    amount:
      row.principal + row.interest + instalmentFee + (i === schedule.length - 1 ? finalFee : 0n),
  }));
  const fees = fee + instalmentFee * BigInt(schedule.length) + finalFee;
  const effectiveRate = Math.round(
    effectiveRateOf(agreement, principal - fee, payments) * 1_000_000,
  );
  return { schedule, interest, fees, effectiveRate };
}

/** Completes a requested repayment plan with its start day and the defaults. */
export function scheduleOf(request: NewSchedule, start: Schedule['start']): Schedule {
  const { count, every, step } = request;
  const { method = 'equal-instalments', interestOnly = 0, balloon = 0n, sizedOver = 0 } = request;
  const { firstDue, dayOfMonth } = request;
  const first = firstDue !== undefined && {
    firstDue,
    ...(dayOfMonth !== undefined && { dayOfMonth }),
  };
  return { start, count, every, step, method, interestOnly, balloon, sizedOver, ...first };
}

/**
 * Iterations of the bisection for the effective rate. Enough to reach the precision of a double.
 */
const HALVINGS = 80;
/** Upper bound of the bisection, as ln(1 + effective rate). */
const GROWTH_MAX = 20;

/**
 * Returns the annual percentage rate of charge (APRC) of Directive 2008/48/EC, Annex I, as a
 * fraction. The borrower gets `received` on the start day, and makes one of `payments` on each due
 * day.
 */
export function effectiveRateOf(
  timing: DueTiming,
  received: bigint,
  payments: readonly { readonly due: Day; readonly amount: bigint }[],
): number {
  const years = payments.map(({ due }, i) => yearsUntil(timing, i + 1, due));
  const worthAt = (growth: number) =>
    payments.reduce(
      (sum, { amount }, i) => sum + Number(amount) * Math.exp(-growth * years[i]!),
      0,
    );
  if (worthAt(GROWTH_MAX) > Number(received))
    refuse('fee', 'the fees make an effective rate of over 48 billion per cent; check them');
  let [low, high] = [0, GROWTH_MAX];
  for (let i = 0; i < HALVINGS; i += 1) {
    const middle = (low + high) / 2;
    if (worthAt(middle) > Number(received)) low = middle;
    else high = middle;
  }
  return Math.expm1(low);
}

/**
 * Returns the time in years from the payout to `due`, the due day of instalment number `periods`,
 * as Directive 2008/48/EC counts it. A year has 12 equal months, 52 weeks, or 365 or 366 days.
 * Whole years, months or weeks are counted back from the due day, and the remaining days are a
 * fraction of the year that ends with them.
 */
function yearsUntil(timing: DueTiming, periods: number, due: Day): number {
  const { start, every, step, firstDue } = timing;
  if (step === 'days' && every % 7 !== 0) {
    const term = { start, end: due, months: 0, isLast: false };
    return partsBetween('ACT/ACT', term, start, due) / YEAR_PARTS;
  }
  const [unit, inYear] = step === 'days' ? [7, 52] : every % 12 === 0 ? [12, 1] : [1, 12];
  if (firstDue === undefined) return (periods * every) / unit / inYear;
  const units = { ...timing, every: unit };
  const first = indexOn(units, start - 1) + 1;
  const end = dueDay(units, first);
  const yearDays = end - dueDay({ start: end, count: 0, every: 12, step: 'months' }, -1);
  return (1 - first + ((periods - 1) * every) / unit) / inYear + (end - start) / yearDays;
}
