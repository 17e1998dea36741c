import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { dueDay, STEPS, type Timing } from '../interest/periods.ts';
import type { LateRules, Terms } from '../interest/terms.ts';

/** Loans keep the place in this list. */
export const METHODS = ['equal-instalments', 'equal-principal'] as const;

export const INSTALMENTS_MAX = 600;
export const SIZED_OVER_MAX = 1_200;
export const EVERY_MAX = { months: 600, days: 3_660 } as const;
export const LAST_DAY: Day = 2_932_896;

/** No instalment is due later than this after the day from which it has interest. */
export const WAIT_DAYS_MAX = 18_300;

/** Says how a loan is paid back. */
export interface Schedule extends Timing {
  readonly method: (typeof METHODS)[number];
  /** So many of the first instalments have no principal. */
  readonly interestOnly: number;
  /** This much principal is left for the last due day, beside its instalment. */
  readonly balloon: bigint;
  /** Unless this is 0, the instalment is that of a loan of so many periods, and the rest a balloon. */
  readonly sizedOver: number;
}

/** A loan keeps these terms of its product for good. Only the rate follows later ones. */
export type Rules = Pick<Terms, 'dayCount' | 'rounding' | 'repayment'> & {
  readonly early: NonNullable<Terms['early']>;
};

export interface Agreement extends Schedule, Rules {}

/** A loan has this yearly rate, in millionths, from a day on. */
export interface Rate {
  readonly from: Day;
  readonly rate: number;
  readonly late?: LateRules | undefined;
}

/** Throws `bad_input` with the first field that is wrong. */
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
    refuse('due-day', 'must be the date of the first due day, or a later one that its month lacks');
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
    refuse('sized-over', 'gives the balloon already; leave one of the two out');
  if (agreement.dayCount === 'MONTH/12' && step === 'days')
    refuse('every', 'the day count MONTH/12 needs months; take those, or another day count');
}

function hasDayOfMonth(timing: Timing): boolean {
  const isValid = timing.step === 'months' && isWithin(timing.dayOfMonth!, 1, 31);
  return isValid && dueDay(timing, 1) === timing.firstDue;
}

export function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

export function refuse(field: string, text: string): never {
  throw new BankError('bad_input', `${field}: ${text}`);
}
