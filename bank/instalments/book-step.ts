import { isDeepStrictEqual } from 'node:util';
import { formatId, type NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import {
  asAmended,
  enterVersion3,
  needVersion2,
  needVersion3,
  reviseSchedules,
  termsNeedAmendment,
} from '../institution/version.ts';
import { claimIn, createMemoAccounts, writtenOff } from '../loans/claim.ts';
import { withinFunds } from '../loans/funds.ts';
import { isWithinLimits, type Loan, unreservedOf } from '../loans/loan.ts';
import {
  type BookedOrder,
  bookedBefore,
  isIdBooked,
  isTaken,
  type OrderNote,
  type Receipt,
  withNote,
} from '../loans/order.ts';
import { readRecent } from '../loans/recent.ts';
import { nextVersion, sendAsVersion, untilBooked } from '../loans/version.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { pricingOf } from './accruals.ts';
import { readHistory } from './history.ts';
import { type LoanSchedule, scheduleFrom } from './schedule.ts';
import { courseAfter, type Reading, settle, stepsAfter } from './settle.ts';
import { type NewStep, payoutIn } from './steps.ts';
import { uncollectedOf } from './timely.ts';

/** An order on an instalment loan. */
export interface StepOrder {
  /** Messages call the order so. */
  readonly what: string;
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /** The order may come this long after a midnight that is not closed. Without this, at any time. */
  readonly graceMs?: number;
  /** A loan that is written off takes only such orders. */
  readonly mayFollowWriteOff?: boolean;
  /** Programs of release 0.3.0 would overlook the order. */
  readonly needsVersion2?: boolean;
  /** So would those of release 0.4.0. */
  readonly needsVersion3?: boolean;
  /** The order pays with money that the day's work would have collected as on time. */
  readonly takesTimely?: boolean;
  /** The course stands at today. */
  readonly decide: (reading: Reading, course: Amortization) => NewStep | BankError;
  /** Gives the order's own transfers, which come before those that settle the loan, and after them. */
  readonly before?: (reading: Reading) => NewTransfer[];
  readonly after?: (reading: Reading, step: NewStep) => NewTransfer[];
}

/** Reads all that a step rests on, in three calls. */
export async function readLoan(loan: Loan): Promise<Reading> {
  // The open day is read second, so that it is no earlier than that of any step.
  const history = await readHistory(loan);
  const present = await loan.institution.present();
  const recent = await readRecent(loan, history.version, present.today);
  const pricing = await pricingOf(loan, history.accruals, present.today);
  return { ...present, history, uncharged: recent, pricing, accounts: recent.accounts };
}

async function readFor(loan: Loan, { takesTimely }: StepOrder): Promise<Reading> {
  const reading = await readLoan(loan);
  return takesTimely ? { ...reading, timely: await uncollectedOf(reading) } : reading;
}

/** True if no step has come since the reading, whose parts are then of one state. */
export async function isCurrent({ history: { loan, version } }: Reading): Promise<boolean> {
  return (await nextVersion(loan)).number === version.number;
}

export function bookStep(loan: Loan, order: StepOrder): Promise<BookedOrder & Receipt> {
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
    const reading = await readFor(loan, order);
    const chain = chainOf(reading, order);
    if (chain instanceof BankError) {
      if (await isIdBooked(loan, head)) return again();
      if (await isCurrent(reading)) throw chain;
      return null;
    }
    if (order.needsVersion3 && !Number.isFinite(reading.amendedOn)) {
      await needVersion3(institution);
      return null;
    }
    if (order.needsVersion2 && institution.version < 2) {
      await needVersion2(institution);
      return null;
    }
    if (needsRevision(reading, chain.step)) {
      await reviseSchedules(institution);
      return null;
    }
    if (needsAmendment(reading, chain.step) && (await enterVersion3(institution))) return null;
    await createMemoAccounts(loan, chain.transfers, reading.accounts);
    const transfers = withNote(loan, chain.transfers, note, chain.step.day);
    const { version } = reading.history;
    const results = await sendAsVersion(loan, version, transfers, chain.mark);
    if (results === null) return null;
    const { status, timestamp } = results[0]!;
    if (isTaken(status)) return again();
    const isBooked = isWithinLimits(what, head.id, results);
    return isBooked ? { isNew: true, timestamp, transfers, day: chain.step.day } : null;
  });
}

/** Gives the schedule that the loan would have after the order, or throws the order's refusal. Nothing is booked. */
export function previewStep(loan: Loan, order: StepOrder): Promise<LoanSchedule> {
  return untilBooked(order.what, async () => {
    const read = await asAmended(loan.institution, await readFor(loan, order));
    const reading = { ...read, revisedOn: Math.min(read.revisedOn, read.today) };
    const chain = chainOf(reading, order);
    if (!(chain instanceof BankError)) {
      const history = { ...reading.history, steps: stepsAfter(reading, chain.step) };
      const steps = stepsAfter({ ...reading, history }, repricingOf(reading));
      return scheduleFrom({ ...history, steps }, reading);
    }
    if (await isCurrent(reading)) throw chain;
    return null;
  });
}

/** This step gives a loan all backdated rates that there are. */
export function repricingOf({ today, backdated }: Reading): NewStep {
  return { kind: 'repricing', day: today, amount: BigInt(backdated.length) };
}

/** True if the books have the former rules, and the revised ones give another schedule after the step. */
function needsRevision(reading: Reading, step: NewStep): boolean {
  if (Number.isFinite(reading.revisedOn)) return false;
  const revised = courseAfter({ ...reading, revisedOn: reading.today }, step);
  return !isDeepStrictEqual(revised.finish(), courseAfter(reading, step).finish());
}

/** True if the books lack version 3, and its rules matter to the loan after the step. */
function needsAmendment(reading: Reading, step: NewStep): boolean {
  if (Number.isFinite(reading.amendedOn)) return false;
  if (step.kind === 'waiver of fees' || step.shares || termsNeedAmendment(reading)) return true;
  if (stepsAfter(reading, step).every(({ change }) => change === undefined)) return false;
  const amended = courseAfter({ ...reading, amendedOn: reading.today }, step);
  return !isDeepStrictEqual(amended.finish(), courseAfter(reading, step).finish());
}

function chainOf(
  reading: Reading,
  { what, head, graceMs, mayFollowWriteOff, decide, before, after }: StepOrder,
): { mark: NewTransfer; transfers: NewTransfer[]; step: NewStep } | BankError {
  const {
    history: { loan, steps },
    accounts,
    today,
  } = reading;
  if (loan.contract.isImported && payoutIn(steps) === undefined)
    return new BankError(
      'loan_unknown',
      `loan: the import of loan ${loan.number} of borrower ${formatId(loan.party)} broke off; repeat 'evenkeel loan import'`,
    );
  if (!mayFollowWriteOff && claimIn(loan, accounts) !== null) return writtenOff(loan, what);
  const stale = graceMs === undefined ? null : staleDay(loan.institution, today, what, graceMs);
  const settled = stale ?? settle(reading, (course) => decide(reading, course))!;
  if (settled instanceof BankError) return settled;
  const { step, mark } = settled;
  const isShare = ({ code }: NewTransfer) => code === TransferCode.feeShare;
  const members = [
    // These are found by their place behind the mark.
    ...settled.transfers.filter(isShare),
    ...(before?.(reading) ?? []),
    ...settled.transfers.filter((one) => !isShare(one)),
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
  const funded =
    blockOn(what, moving, accounts) ?? withinFunds(loan, -unreservedOf(current), transfers);
  return funded instanceof BankError ? funded : { mark, transfers: funded, step };
}
