import { type Day, formatDay } from '../basics/dates.ts';
import { refuse } from '../basics/error.ts';
import { type DueTiming, dueDay, STEPS } from '../interest/periods.ts';
import type { LateRules, Terms } from '../interest/terms.ts';

/**
 * The amortization methods: annuity and linear. A loan stores its method's index, so never reorder
 * them.
 */
export const METHODS = ['equal-instalments', 'equal-principal'] as const;

export const INSTALMENTS_MAX = 600;
export const SIZED_OVER_MAX = 1_200;
export const EVERY_MAX = { months: 600, days: 3_660 } as const;
/** The latest possible due day, 9999-12-31. */
export const LAST_DAY: Day = 2_932_896;

/**
 * Maximum number of days (about 50 years) from the start of an instalment's interest to its due
 * day.
 */
export const WAIT_DAYS_MAX = 18_300;

/** The repayment plan of an instalment loan: its due days, method and balloon. */
export interface Schedule extends DueTiming {
  readonly method: (typeof METHODS)[number];
  /** Number of instalments at the start that pay interest only. */
  readonly interestOnly: number;
  /** Principal that is due with the last instalment, on top of it, in minor units. */
  readonly balloon: bigint;
  /**
   * Amortization term in periods, if the instalment is computed for a longer term than `count`. The
   * principal that is then left is a balloon. 0 if unused.
   */
  readonly sizedOver: number;
}

/**
 * The terms that an instalment loan copies from its product at its opening, and keeps even if the
 * product changes. `early` says whether prepayments pay the next or the last instalments.
 */
export type ProductRules = Pick<Terms, 'dayCount' | 'rounding' | 'repayment'> & {
  readonly early: NonNullable<Terms['early']>;
};

/**
 * All terms from which an instalment loan's schedule is computed, except its principal and rates.
 */
export interface Agreement extends Schedule, ProductRules {}

/**
 * A loan's yearly interest rate, in millionths, and its terms for late charges, from the day `from`
 * on.
 */
export interface DatedRate {
  readonly from: Day;
  readonly rate: number;
  readonly late?: LateRules | undefined;
}

/** Validates an instalment loan's agreement. Throws `bad_input` naming the first invalid field. */
export function assertAgreement(agreement: Agreement, principal: bigint): void {
  const { count, every, step, method, interestOnly, balloon, sizedOver } = agreement;
  if (!isWithin(count, 1, INSTALMENTS_MAX))
    refuse('count', `must be 1 to ${INSTALMENTS_MAX} instalments`);
  if (!STEPS.includes(step) || !isWithin(every, 1, EVERY_MAX[step]))
    refuse('every', `must be 1 to ${EVERY_MAX.months} months, or 1 to ${EVERY_MAX.days} days`);
  const { start, firstDue } = agreement;
  if (firstDue !== undefined && !isWithin(firstDue - start, 1, WAIT_DAYS_MAX))
    refuse('first-due', `must be after the payout on ${formatDay(start)}, and within 50 years`);
  if (agreement.dayOfMonth !== undefined && !hasDayOfMonth(agreement))
    refuse(
      'due-day',
      'must be the day of the month on which the first instalment is due; it may be later only if that month is too short for it',
    );
  if (!isWithin(start, 1, LAST_DAY) || dueDay(agreement, count) > LAST_DAY)
    refuse('count', `the last instalment would be due after ${formatDay(LAST_DAY)}; take fewer`);
  if (!METHODS.includes(method)) refuse('method', `must be ${METHODS.join(' or ')}`);
  if (!isWithin(interestOnly, 0, count - 1))
    refuse('interest-only', `must be 0 to ${count - 1}, since the last instalment has principal`);
  if (balloon < 0n || balloon > principal)
    refuse('balloon', 'must not be above the principal; take a smaller one');
  if (sizedOver !== 0 && !isWithin(sizedOver, count + 1, SIZED_OVER_MAX))
    refuse('sized-over', `must be ${count + 1} to ${SIZED_OVER_MAX} periods, or be left out`);
  if (sizedOver !== 0 && balloon > 0n)
    refuse('sized-over', 'already determines the balloon; give only one of the two');
  if (agreement.dayCount === 'MONTH/12' && step === 'days')
    refuse('every', 'the day count MONTH/12 needs months; use months, or another day count');
}

function hasDayOfMonth(timing: DueTiming): boolean {
  const isValid = timing.step === 'months' && isWithin(timing.dayOfMonth!, 1, 31);
  return isValid && dueDay(timing, 1) === timing.firstDue;
}

export function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}
