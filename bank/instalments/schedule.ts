import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { dueDay } from '../interest/periods.ts';
import type { Loan } from '../loans/loan.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Course, type Debts, type Instalment } from '../schedule/course.ts';
import { ratesOf } from './agreement.ts';
import { lastDayOf, type Payment, readHistory, replay } from './history.ts';
import type { Step } from './steps.ts';

/** An instalment loan stands so on a day, after that day's payments. */
export interface LoanSchedule {
  readonly day: Day;
  readonly agreement: Agreement;
  /** The loan was opened for this much. */
  readonly principal: bigint;
  /** The yearly rate on that day, in millionths. */
  readonly rate: number;
  /** This was paid out, or null. The schedule of a loan that is not paid out is that of its limit. */
  readonly drawn: { readonly day: Day; readonly amount: bigint } | null;
  /** This supposes that what is overdue is paid on the day, and all else when it falls due. */
  readonly instalments: readonly Instalment[];
  /** These stand, in the order of the days from which they count. */
  readonly payments: readonly Pick<Payment, 'id' | 'kind' | 'day' | 'amount' | keyof Debts>[];
  /** `interest` is what has fallen due, and `running` what has not. */
  readonly owed: Debts & { readonly running: bigint };
  /** Instalments that have fallen due lack this much. */
  readonly due: bigint;
  readonly daysPastDue: number;
  /** This amount ends the loan on the day, if nothing else is paid until then. */
  readonly payOff: bigint;
  /** The books have the loan's interest through this day. */
  readonly chargedThrough: Day;
  /** All else is as it was just before the write-off on this day. */
  readonly writtenOffOn: Day | null;
}

/** Each period after the last due day costs a row, so a day may lie only this far beyond. */
const DAYS_AHEAD_MAX = 3_660;

/** Works the loan out for any day, by default the open one. */
export async function readSchedule(loan: Loan, on?: Day): Promise<LoanSchedule> {
  const { institution, contract } = loan;
  if (contract.instalments === undefined)
    throw new BankError(
      'bad_input',
      on === undefined
        ? `loan: ${loan.number} is a credit line, and has no schedule`
        : `day: loan ${loan.number} is a credit line, and has no schedule for other days; leave it out`,
    );
  const history = await readHistory(loan);
  const present = await institution.present();
  const { terms, today } = present;
  const { agreement } = history;
  const draw = history.steps.find(({ kind }) => kind === 'draw');
  if (on !== undefined)
    assertDay(on, draw?.day ?? today, dueDay(agreement, agreement.count), today);
  const isWriteOff = ({ kind }: Step) => kind === 'write-off';
  const writeOff = history.steps.find((step) => isWriteOff(step) && step.day <= (on ?? today));
  const day = writeOff?.day ?? on ?? today;
  const steps = history.steps.filter((step) => !isWriteOff(step));
  const { course, payments } = replay(history, present, steps, day);
  const { owed, running, due, payOff, unpaidSince } = course;
  const standing = { owed: { ...owed, running }, due, payOff };
  const rates = ratesOf(loan, terms);
  const limit = history.version.undrawn.creditsPosted;
  const planned =
    draw === undefined ? new Course(agreement, rates, agreement.start, limit) : course;
  return {
    ...standing,
    day,
    agreement,
    principal: limit,
    rate: rates.findLast(({ from }) => from <= day)!.rate,
    drawn: draw === undefined ? null : { day: draw.day, amount: draw.amount },
    instalments: planned.finish(),
    payments: payments.flatMap(({ id, kind, day, amount, fees, interest, principal }) =>
      amount === 0n ? [] : { id, kind, day, amount, fees, interest, principal },
    ),
    daysPastDue: day - (unpaidSince ?? day),
    chargedThrough: Math.max(lastDayOf(history), contract.firstDay) - 1,
    writtenOffOn: writeOff?.day ?? null,
  };
}

function assertDay(day: Day, first: Day, lastDue: Day, today: Day): void {
  const last = Math.max(today, lastDue) + DAYS_AHEAD_MAX;
  if (day >= Math.min(first, today) && day <= last) return;
  const range = `${formatDay(Math.min(first, today))} to ${formatDay(last)}`;
  throw new BankError('bad_input', `day: is outside the loan's days; take one from ${range}`);
}
