import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { partsBetween, YEAR_PARTS } from '../interest/day-count.ts';
import { DEBTS, RATE_MAX } from '../interest/terms.ts';
import { type Agreement, assertAgreement, type Schedule } from './agreement.ts';
import { Course, type Instalment } from './course.ts';

/** Without the optional fields a schedule has equal instalments and no balloon. */
export type NewSchedule = Pick<Schedule, 'count' | 'every' | 'step'> & Partial<Schedule>;

export interface PlanRequest extends NewSchedule, Pick<Agreement, 'dayCount'> {
  readonly start: Schedule['start'];
  readonly principal: bigint;
  /** The yearly rate in millionths. */
  readonly rate: number;
  /** @default 'even' */
  readonly rounding?: Agreement['rounding'];
}

export interface Plan {
  readonly schedule: readonly Omit<Instalment, 'paid'>[];
  /** The loan costs this much in all. */
  readonly interest: bigint;
  /** At this yearly rate, in millionths and compounded yearly, the instalments are worth the principal. */
  readonly effectiveRate: number;
}

/** Halving the range this often leaves less than a double can tell apart. */
const HALVINGS = 80;
/** The logarithm of one plus the effective rate is looked for up to this. */
const GROWTH_MAX = 20;

/** Works out the schedule of a loan that is paid out on its start, and paid on every due day. */
export function planLoan(request: PlanRequest): Plan {
  const { principal, rate, start, dayCount, rounding = 'even' } = request;
  if (principal <= 0n) throw new BankError('bad_input', 'principal: must be more than 0');
  if (principal > 10n ** 30n)
    throw new BankError('bad_input', 'principal: must be at most 10^30 minor units');
  if (!Number.isInteger(rate) || rate < 0 || rate > RATE_MAX)
    throw new BankError('bad_input', 'rate: must be 0% to 1000%');
  const rules = { dayCount, rounding, repayment: DEBTS, early: 'next' } as const;
  const agreement = { ...scheduleOf(request, start), ...rules };
  assertAgreement(agreement, principal);
  const rows = new Course(agreement, [{ from: start, rate }], start, principal).finish();
  const schedule = rows.map(({ due, principal, interest }) => ({ due, principal, interest }));
  const interest = schedule.reduce((sum, row) => sum + row.interest, 0n);
  return { schedule, interest, effectiveRate: effectiveRateOf(agreement, principal, schedule) };
}

export function scheduleOf(asked: NewSchedule, start: Schedule['start']): Schedule {
  const { count, every, step } = asked;
  const { method = 'equal-instalments', interestOnly = 0, balloon = 0n, sizedOver = 0 } = asked;
  return { start, count, every, step, method, interestOnly, balloon, sizedOver };
}

/** This is the annual percentage rate of charge of Directive 2008/48/EC, Annex I. */
function effectiveRateOf(timing: Schedule, principal: bigint, schedule: Plan['schedule']): number {
  const years = schedule.map(({ due }, i) => yearsUntil(timing, i + 1, due));
  const worthAt = (growth: number) =>
    schedule.reduce(
      (sum, row, i) => sum + Number(row.principal + row.interest) * Math.exp(-growth * years[i]!),
      0,
    );
  let [low, high] = [0, GROWTH_MAX];
  for (let i = 0; i < HALVINGS; i += 1) {
    const middle = (low + high) / 2;
    if (worthAt(middle) > Number(principal)) low = middle;
    else high = middle;
  }
  return Math.round(Math.expm1(low) * 1_000_000);
}

/** The directive's year has 12 equal months, 52 weeks, or 365 days and 366 in a leap year. */
function yearsUntil({ start, every, step }: Schedule, periods: number, due: Day): number {
  if (step === 'months') return (periods * every) / 12;
  if (every % 7 === 0) return (periods * every) / 7 / 52;
  const term = { start, end: due, months: 0, isLast: false };
  return partsBetween('ACT/ACT', term, start, due) / YEAR_PARTS;
}
