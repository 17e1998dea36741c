import { isDeepStrictEqual } from 'node:util';
import { formatId, type NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { tooOldFor } from '../basics/too-old.ts';
import { businessDay, dayOfBooking, GRACE_MS, staleDay } from '../institution/calendar.ts';
import { reviseSchedules } from '../institution/version.ts';
import { dueDay } from '../interest/periods.ts';
import {
  claimIn,
  createMemoAccounts,
  nothingOwed,
  recoveredAt,
  transfersOfBounce,
  transfersOfRecovery,
  writtenOff,
} from '../loans/claim.ts';
import { feeOf, transfersOfDraw } from '../loans/draw.ts';
import { isWithinLimits, type Loan, unreservedOf } from '../loans/loan.ts';
import { type Repayment, shortageOf } from '../loans/offer.ts';
import {
  type BookedOrder,
  bookedBefore,
  isIdBooked,
  isTaken,
  type Order,
  type OrderNote,
  type Receipt,
  withNote,
} from '../loans/order.ts';
import { readRecent } from '../loans/recent.ts';
import { alreadyReversed, type Reversal, repaymentUnknown } from '../loans/reverse.ts';
import { nextVersion, sendAsVersion, untilBooked } from '../loans/version.ts';
import { headOfWriteOff, type WriteOff } from '../loans/write-off.ts';
import { assertAgreement } from '../schedule/agreement.ts';
import type { Course } from '../schedule/course.ts';
import { min } from '../schedule/size.ts';
import { readHistory } from './history.ts';
import { courseAfter, type Reading, settle } from './settle.ts';
import { isPayment, type NewStep, STEP_AMOUNT_MAX } from './steps.ts';

/** An order on an instalment loan. */
interface StepOrder {
  /** Messages call the order so. */
  readonly what: string;
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /** The order may come this long after a midnight that is not closed. Without this, at any time. */
  readonly graceMs?: number;
  /** A loan that is written off takes only such orders. */
  readonly mayFollowWriteOff?: boolean;
  /** The course stands at today. */
  readonly decide: (reading: Reading, course: Course) => NewStep | BankError;
  /** Gives the order's own transfers, which come before those that settle the loan, and after them. */
  readonly before?: (reading: Reading) => NewTransfer[];
  readonly after?: (reading: Reading, step: NewStep) => NewTransfer[];
}

/** `day` is that of a correction. */
export async function drawOnce(loan: Loan, order: Order, day?: Day): Promise<Receipt> {
  const { id, amount, note } = order;
  const [granted, payout] = transfersOfDraw(loan, order) as [NewTransfer, NewTransfer];
  const decide = ({
    history: { steps, agreement, version },
    today,
  }: Reading): NewStep | BankError => {
    if (steps.some(({ kind }) => kind === 'draw'))
      return new BankError(
        'second_draw',
        `loan: loan ${loan.number} of borrower ${formatId(loan.party)} has instalments, and is paid out once only; open another loan`,
      );
    const on = day ?? businessDay(loan.institution, today);
    const last = Math.min(dueDay(agreement, 1) - 1, day === undefined ? on : today);
    if (on < agreement.start || on > last)
      return new BankError(
        'bad_input',
        `day: the loan can be paid out from its start on ${formatDay(agreement.start)} until its first instalment is due on ${formatDay(dueDay(agreement, 1))}, but not on ${formatDay(on)}; wait for the start, or open another loan`,
      );
    const limit = -unreservedOf(version.undrawn);
    if (amount > limit)
      return new BankError(
        'over_limit',
        `amount: more than the loan's ${loan.institution.amountText(limit)}; draw less`,
      );
    assertAgreement(agreement, amount);
    return { kind: 'draw', day: on, amount };
  };
  const before = ({ history: { version } }: Reading) => {
    const lapsed = -unreservedOf(version.undrawn) - amount;
    const { debitAccountId, creditAccountId, code } = granted;
    return [
      payout,
      ...(lapsed > 0n ? [loan.transfer(code, debitAccountId, creditAccountId, lapsed)] : []),
    ];
  };
  const head = { ...granted, id, userData32: day ?? 0 };
  return bookStep(loan, { what: 'the draw', head, note, decide, before });
}

export function chargeFeeStep(loan: Loan, order: Order): Promise<BookedOrder> {
  const decide = ({ today }: Reading): NewStep => ({
    kind: 'fee',
    day: today,
    amount: order.amount,
  });
  return bookStep(loan, { what: 'the fee', head: feeOf(loan, order), note: order.note, decide });
}

/** `day` is that of a correction. A repayment on a loan that is written off is a recovery. */
export function repayStep(
  loan: Loan,
  repayment: Repayment,
  day?: Day,
): Promise<BookedOrder & Receipt> {
  const { id, amount, note, paysIn = false } = repayment;
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const what = day === undefined ? 'the repayment' : 'the correction';
  const head = {
    ...recordOf(loan, TransferCode.instalmentRepayment, id, amount),
    userData64: BigInt(paysIn),
    userData32: day ?? 0,
  };
  const decide = (
    { history: { steps }, accounts, today }: Reading,
    { payOff }: Course,
  ): NewStep | BankError => {
    if (claimIn(loan, accounts) !== null) return { kind: 'recovery', day: today, amount };
    const first = steps.find(({ kind }) => kind === 'draw')?.day ?? today;
    if (day !== undefined && (day < first || day > today))
      return new BankError(
        'bad_input',
        `day: ${formatDay(day)} is outside the loan's days; take one from ${formatDay(first)}, when it was paid out, to ${formatDay(today)}`,
      );
    // No later step would bring the interest of a day that has ended and is not closed.
    const stale = amount < payOff ? null : staleDay(loan.institution, today, 'a pay-off', 0);
    return stale ?? { kind: paysIn ? 'paid-in repayment' : 'repayment', day: day ?? today, amount };
  };
  const before = ({ accounts }: Reading) => [
    ...(paysIn ? [loan.transfer(TransferCode.paidIn, cash, current, amount)] : []),
    ...transfersOfRecovery(loan, claimIn(loan, accounts) ?? 0n, repayment),
  ];
  const graceMs = day === undefined ? GRACE_MS : 0;
  const mayFollowWriteOff = day === undefined;
  return bookStep(loan, { what, head, note, graceMs, mayFollowWriteOff, decide, before });
}

/** A collection can be reversed too, by the id that the loan's standing lists. */
export async function reverseStep(
  loan: Loan,
  { id, repaymentId, note }: Reversal,
): Promise<Receipt & { readonly amount: bigint }> {
  const { steps } = await readHistory(loan);
  const payment = steps.find(
    (one) =>
      one.id === repaymentId && (isPayment(one) || one.kind === 'recovery') && one.amount > 0n,
  );
  if (payment === undefined) throw repaymentUnknown(loan, repaymentId);
  const { day, amount, kind, version } = payment;
  const recovery = kind === 'recovery' ? await readRecovery(loan, repaymentId) : null;
  const step = { kind: 'reversal', day, amount: BigInt(version) } as const;
  const decide = ({ history }: Reading) =>
    history.steps.some((one) => one.kind === step.kind && one.amount === step.amount)
      ? alreadyReversed(repaymentId)
      : step;
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const wasPaidIn = recovery?.wasPaidIn ?? kind === 'paid-in repayment';
  const after = () => [
    ...transfersOfBounce(loan, id, recovery?.recovered ?? 0n),
    ...(wasPaidIn ? [loan.transfer(TransferCode.returned, current, cash, amount)] : []),
  ];
  const head = recordOf(loan, TransferCode.instalmentReversal, id, repaymentId);
  const mayFollowWriteOff = recovery !== null;
  const order = { what: 'the reversal', head, note, graceMs: 0, mayFollowWriteOff, decide, after };
  return { isNew: (await bookStep(loan, order)).isNew, day, amount };
}

/** A recovery's step has only the amount that was offered. */
async function readRecovery(
  loan: Loan,
  id: bigint,
): Promise<{ wasPaidIn: boolean; recovered: bigint | null }> {
  const query = { code: TransferCode.instalmentRepayment, reversed: true };
  const { client } = loan.institution;
  const head = (await findRow(client, loan.account('undrawn'), query, (row) => row.id === id))!;
  return { wasPaidIn: head.userData64 !== 0n, recovered: await recoveredAt(loan, head.timestamp) };
}

export function writeOffStep(loan: Loan, { id, note }: WriteOff): Promise<Receipt> {
  const decide = ({ today }: Reading, { payOff }: Course): NewStep | BankError =>
    payOff === 0n
      ? nothingOwed(loan)
      : { kind: 'write-off', day: today, amount: min(payOff, STEP_AMOUNT_MAX) };
  const before = ({ history: { version } }: Reading) => {
    const [left, granted] = [-unreservedOf(version.undrawn), loan.institution.own('granted')];
    return left > 0n ? [loan.transfer(TransferCode.limit, version.undrawn.id, granted, left)] : [];
  };
  const head = headOfWriteOff(loan, id);
  return bookStep(loan, { what: 'the write-off', head, note, graceMs: 0, decide, before });
}

/** Reads all that a step rests on, in three calls. */
export async function readLoan(loan: Loan): Promise<Reading> {
  // The open day is read second, so that it is no earlier than that of any step.
  const history = await readHistory(loan);
  const present = await loan.institution.present();
  const recent = await readRecent(loan, history.version, present.today);
  return { ...present, history, uncharged: recent, accounts: recent.accounts };
}

/** True if no step has come since the reading, whose parts are then of one state. */
export async function isCurrent({ history: { loan, version } }: Reading): Promise<boolean> {
  return (await nextVersion(loan)).number === version.number;
}

/** This transfer of 0 stands before the mark, and so gives the step its id. */
function recordOf(loan: Loan, code: number, id: bigint, userData128: bigint): NewTransfer {
  const granted = loan.institution.own('granted');
  return { ...loan.transfer(code, granted, loan.account('undrawn'), 0n), id, userData128 };
}

function bookStep(loan: Loan, order: StepOrder): Promise<BookedOrder & Receipt> {
  const { what, head, note } = order;
  const { institution } = loan;
  const again = async (): Promise<BookedOrder & Receipt> => {
    const booked = await bookedBefore(loan, head, note);
    const step = (await readHistory(loan)).steps.find(({ id }) => id === head.id);
    return {
      ...booked,
      day: step?.day ?? (await dayOfBooking(institution, loan.unit, booked.timestamp)),
    };
  };
  return untilBooked(what, async () => {
    const reading = await readLoan(loan);
    const chain = chainOf(reading, order);
    if (chain instanceof BankError) {
      if (await isIdBooked(loan, head)) return again();
      if (await isCurrent(reading)) throw chain;
      return null;
    }
    if (needsRevision(reading, chain.step) && (await reviseSchedules(institution))) return null;
    await createMemoAccounts(loan, chain.transfers, reading.accounts);
    const transfers = withNote(loan, chain.transfers, note, chain.step.day);
    const { version } = reading.history;
    const results = await sendAsVersion(loan, version, transfers, chain.mark).catch(
      tooOldFor('note'),
    );
    if (results === null) return null;
    const { status, timestamp } = results[0]!;
    if (isTaken(status)) return again();
    const isBooked = isWithinLimits(what, head.id, results);
    return isBooked ? { isNew: true, timestamp, transfers, day: chain.step.day } : null;
  });
}

/** True if the books have the former rules, and the revised ones give another schedule after the step. */
function needsRevision(reading: Reading, step: NewStep): boolean {
  if (Number.isFinite(reading.revisedOn)) return false;
  const revised = courseAfter({ ...reading, revisedOn: reading.today }, step);
  return !isDeepStrictEqual(revised.finish(), courseAfter(reading, step).finish());
}

function chainOf(
  reading: Reading,
  { what, head, graceMs, mayFollowWriteOff, decide, before, after }: StepOrder,
): { mark: NewTransfer; transfers: NewTransfer[]; step: NewStep } | BankError {
  const {
    history: { loan },
    accounts,
    today,
  } = reading;
  if (!mayFollowWriteOff && claimIn(loan, accounts) !== null) return writtenOff(loan, what);
  const stale = graceMs === undefined ? null : staleDay(loan.institution, today, what, graceMs);
  const settled = stale ?? settle(reading, (course) => decide(reading, course))!;
  if (settled instanceof BankError) return settled;
  const { step, mark } = settled;
  const members = [
    ...(before?.(reading) ?? []),
    ...settled.transfers,
    ...(after?.(reading, step) ?? []),
  ];
  const current = accounts.find(({ id }) => id === loan.account('current'))!;
  const isSeen = (one: NewTransfer) =>
    [one.debitAccountId, one.creditAccountId].includes(current.id);
  const transfers = [
    head,
    ...members.map((one) =>
      isSeen(one) ? { ...one, userData128: head.id, userData32: step.day } : one,
    ),
  ];
  const moving = transfers.filter(({ amount }) => amount > 0n);
  const refusal =
    blockOn(what, moving, accounts) ?? shortageOf(loan, -unreservedOf(current), transfers);
  return refusal ?? { mark, transfers, step };
}
