import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { asIfV3 } from '../institution/version.ts';
import type { Debts } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Amortization } from '../schedule/amortization.ts';
import type { Fee } from '../schedule/fees.ts';
import type { Instalment } from '../schedule/rows.ts';
import { ratesOf } from './agreement.ts';
import { changesIn, type LoanChange, withReasons } from './changes.ts';
import { eventsInForce, type LoanEvent, payoutIn } from './events.ts';
import { type LoanHistory, type LoanPayment, lastDayOf, readHistory, replay } from './history.ts';

/**
 * An instalment loan's schedule and position on `day`, after that day's payments. Amounts are in
 * minor units.
 */
export interface LoanSchedule {
  readonly day: Day;
  readonly agreement: Agreement;
  /** The amount for which the loan was opened, or the principal with which it was imported. */
  readonly principal: bigint;
  /** The loan's yearly interest rate on `day`, in millionths. */
  readonly rate: number;
  /**
   * Day and amount of the payout, or null before it. Until then the schedule assumes a payout of
   * the full principal.
   */
  readonly drawn: { readonly day: Day; readonly amount: bigint } | null;
  /**
   * All instalments, assuming that arrears are paid on `day` and everything else on its due day.
   */
  readonly instalments: readonly Instalment[];
  /**
   * Due day of the last regular instalment. Later entries of `instalments` contain only interest
   * accrued after it.
   */
  readonly lastDue: Day;
  /**
   * The payments that are not reversed, ordered by value date, each with its allocation to the
   * debts.
   */
  readonly payments: readonly Pick<LoanPayment, 'id' | 'kind' | 'day' | 'amount' | keyof Debts>[];
  /** The fees and late charges charged up to `day`, oldest first. */
  readonly fees: readonly Fee[];
  /**
   * Outstanding debts. `interest` has fallen due, and `running` is interest accrued but not yet
   * due.
   */
  readonly owed: Debts & { readonly running: bigint };
  /** Unpaid principal and interest of the instalments that have fallen due. */
  readonly due: bigint;
  readonly daysPastDue: number;
  /**
   * Amount that repays the loan in full on `day`, including late charges up to then if nothing else
   * is paid.
   */
  readonly payOff: bigint;
  /** Last day whose interest has been posted to the loan's accounts. */
  readonly chargedThrough: Day;
  /**
   * Day of the write-off, or null. If set, the other fields show the loan as it was just before the
   * write-off.
   */
  readonly writtenOffOn: Day | null;
  /**
   * All of the lender's actions on the loan, in the order of booking, including those after `day`.
   */
  readonly changes: readonly LoanChange[];
  /** True if the loan's rate on `day` is fixed, and does not follow the product's rate. */
  readonly isFixed: boolean;
  /** Added to the product's rate, in millionths a year. 0 if the loan's rate is fixed. */
  readonly margin: number;
  /** Total of the late fees and penalty interest charged, paid or not. */
  readonly lateCharges: bigint;
  /**
   * Owed interest and penalty interest in suspense (non-accrual), which is not income until it is
   * paid.
   */
  readonly suspended: bigint;
  readonly cancelledOn: Day | null;
}

/**
 * Limit on the day for which a schedule can be requested, in days after the later of today and the
 * last due day. It bounds the result, which grows with each period.
 */
const DAYS_AHEAD_MAX = 3_660;

/**
 * Reads an instalment loan, and computes its schedule as of the day `on`. The default is the open
 * business day.
 */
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
  const present = (on ?? 0) > now.today ? await asIfV3(institution, now) : now;
  const schedule = await scheduleFrom(history, present, on);
  return { ...schedule, changes: await withReasons(loan, schedule.changes) };
}

export async function scheduleFrom(
  history: LoanHistory,
  present: BankState,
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
  const { owed, accruedNotDue, due, payOff, unpaidSince, lateness } = amortization;
  const suspended = amortization.suspended.fees + amortization.suspended.interest;
  const amounts = {
    owed: { ...owed, running: accruedNotDue },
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
  return {
    ...amounts,
    day,
    agreement,
    principal: limit,
    ...ownRateOn(loan, present, history.events, day),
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

/** Returns an instalment loan's rate on `day`, and whether it is fixed or else its margin. */
export function ownRateOn(
  loan: Loan,
  present: BankState,
  events: readonly LoanEvent[],
  day: Day,
): Pick<LoanSchedule, 'rate' | 'isFixed' | 'margin'> {
  const { contract } = loan;
  const inForce = eventsInForce(events);
  const own = inForce.findLast(
    ({ change }) => change && change.day <= day && (change.rate ?? change.margin) !== undefined,
  )?.change;
  const isFixed = own === undefined ? contract.instalments!.isFixed : own.rate !== undefined;
  const { rate } = ratesOf(loan, present, inForce).findLast(({ from }) => from <= day)!;
  return { rate, isFixed, margin: isFixed ? 0 : (own?.margin ?? contract.margin) };
}

/**
 * Returns the late fees that end-of-day processing will still charge today, or 0 if it has already
 * run.
 */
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
