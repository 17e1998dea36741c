import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { asAmended } from '../institution/version.ts';
import type { Debts } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Amortization } from '../schedule/amortization.ts';
import type { Fee } from '../schedule/fees.ts';
import type { Instalment } from '../schedule/rows.ts';
import { ratesOf } from './agreement.ts';
import { changesIn, type LoanChange, withReasons } from './changes.ts';
import { type History, lastDayOf, type Payment, readHistory, replay } from './history.ts';
import { eventsInForce, type LoanEvent, payoutIn } from './steps.ts';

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
  /** The last of them is due on this day. Any later ones have only the interest after it. */
  readonly lastDue: Day;
  /** These stand, in the order of the days from which they count. */
  readonly payments: readonly Pick<Payment, 'id' | 'kind' | 'day' | 'amount' | keyof Debts>[];
  /** These have been charged by the day, the oldest first. */
  readonly fees: readonly Fee[];
  /** `interest` is what has fallen due, and `running` what has not. */
  readonly owed: Debts & { readonly running: bigint };
  /** Instalments that have fallen due lack this much. */
  readonly due: bigint;
  readonly daysPastDue: number;
  /** This amount ends the loan on the day, with the late charges up to then if nothing else is paid. */
  readonly payOff: bigint;
  /** The books have the loan's interest through this day. */
  readonly chargedThrough: Day;
  /** All else is as it was just before the write-off on this day. */
  readonly writtenOffOn: Day | null;
  /** All that the lender has done to the loan, in the order of booking, whatever the day. */
  readonly changes: readonly LoanChange[];
  /** The loan's own rate on that day is fixed, and does not follow the product's. */
  readonly isFixed: boolean;
  /** The loan pays this on top of its product's rate, unless its own is fixed. */
  readonly margin: number;
  /** Late fees and penalty interest have come to this much in all, whether it is paid or not. */
  readonly lateCharges: bigint;
  /** This much of the interest and penalty that is owed is no income until it is paid. */
  readonly suspended: bigint;
  readonly cancelledOn: Day | null;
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
  const now = await institution.present();
  const present = (on ?? 0) > now.today ? await asAmended(institution, now) : now;
  const schedule = await scheduleFrom(history, present, on);
  return { ...schedule, changes: await withReasons(loan, schedule.changes) };
}

export async function scheduleFrom(
  history: History,
  present: Present,
  on?: Day,
): Promise<LoanSchedule> {
  const { today } = present;
  const { loan, agreement } = history;
  const { contract } = loan;
  const inForce = eventsInForce(history.events);
  const draw = payoutIn(inForce);
  const isWriteOff = ({ kind }: LoanEvent) => kind === 'write-off';
  const events = history.events.filter((event) => !isWriteOff(event));
  if (on !== undefined) {
    const lastDue = replay(history, present, events, today).amortization.finish().at(-1)!.due;
    assertDay(on, draw?.day ?? today, lastDue, today);
  }
  const writeOff = inForce.find((event) => isWriteOff(event) && event.day <= (on ?? today));
  const day = writeOff?.day ?? on ?? today;
  const { amortization, payments } = replay(history, present, events, Math.min(day, today));
  amortization.advanceUnpaidTo(day);
  const { owed, running, due, payOff, unpaidSince, lateness } = amortization;
  const suspended = amortization.suspended.fees + amortization.suspended.interest;
  const figures = {
    owed: { ...owed, running },
    due,
    payOff:
      payOff + (day === today && !writeOff ? await feesToCome(loan, amortization, today) : 0n),
    fees: amortization.fees.all,
    lateCharges: lateness.charged,
    suspended,
  };
  const rates = ratesOf(loan, present, inForce);
  const limit = draw?.imported ? draw.amount : history.version.undrawn.creditsPosted;
  const cancelledOn = inForce.find(({ kind }) => kind === 'cancellation')?.day ?? null;
  const planned =
    draw === undefined ? new Amortization(agreement, rates, agreement.start, limit) : amortization;
  const own = inForce.findLast(
    ({ change }) => change && change.day <= day && (change.rate ?? change.margin) !== undefined,
  )?.change;
  const isFixed = own === undefined ? contract.instalments!.isFixed : own.rate !== undefined;
  return {
    ...figures,
    day,
    agreement,
    principal: limit,
    rate: rates.findLast(({ from }) => from <= day)!.rate,
    isFixed,
    margin: isFixed ? 0 : (own?.margin ?? contract.margin),
    drawn: draw === undefined ? null : { day: draw.day, amount: draw.amount },
    instalments: cancelledOn === null ? planned.finish() : [],
    lastDue: planned.last.due,
    payments: payments.flatMap(({ id, kind, day, amount, fees, interest, principal }) =>
      amount === 0n ? [] : { id, kind, day, amount, fees, interest, principal },
    ),
    daysPastDue: day - (unpaidSince ?? day),
    chargedThrough: Math.max(lastDayOf(history), contract.firstDay) - 1,
    writtenOffOn: writeOff?.day ?? null,
    cancelledOn,
    changes: changesIn(history, present),
  };
}

/** Gives the late fees that today's work will charge, if it has not run yet. */
async function feesToCome(
  { institution }: Loan,
  amortization: Amortization,
  today: Day,
): Promise<bigint> {
  if (amortization.lateFeesDue === 0n) return 0n;
  const worked = await institution.controlRecords.newest(TransferCode.worked);
  return worked === today - 1 ? 0n : amortization.lateFeesDue;
}

function assertDay(day: Day, first: Day, lastDue: Day, today: Day): void {
  const last = Math.max(today, lastDue) + DAYS_AHEAD_MAX;
  if (day >= Math.min(first, today) && day <= last) return;
  const range = `${formatDay(Math.min(first, today))} to ${formatDay(last)}`;
  throw new BankError('bad_input', `day: is outside the loan's days; take one from ${range}`);
}
