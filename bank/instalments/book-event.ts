import assert from 'node:assert/strict';
import type { NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import { asIfV3 } from '../institution/version.ts';
import { claimIn, createMemoAccounts, writtenOff } from '../loans/claim.ts';
import { withinFunds } from '../loans/funds.ts';
import { isWithinLimits, type Loan, nameOf, unreservedOf } from '../loans/loan.ts';
import {
  type BookedOrder,
  bookedBefore,
  isIdBooked,
  isTaken,
  type OrderNote,
  type Receipt,
  withNote,
} from '../loans/order.ts';
import { READ_AGAIN, sendAsVersion, untilBooked } from '../loans/version.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { type NewLoanEvent, payoutIn } from './events.ts';
import { readHistory } from './history.ts';
import { accountIn, eventsWith, isCurrent, type LoanState, readLoan } from './loan-state.ts';
import { uncollectedOf } from './on-time.ts';
import { nonZero } from './postings.ts';
import { type NeededVersions, switchRules } from './rule-switch.ts';
import { type LoanSchedule, scheduleFrom } from './schedule.ts';
import { type Settlement, settle } from './settle.ts';

/** A command on an instalment loan, such as a repayment or a waiver, described for `bookEvent`. */
export interface EventOrder extends NeededVersions {
  /** The order's name in error messages, such as "the repayment". */
  readonly what: string;
  /** The idempotency record: the chain's first transfer, which has the caller's id. */
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /**
   * How long after midnight the order is accepted while the ended day is not closed. Undefined: no
   * limit.
   */
  readonly graceMs?: number;
  /** True if the order is also accepted on a loan that is written off. */
  readonly mayFollowWriteOff?: boolean;
  /**
   * True if money that arrived by a due day, and is not collected yet, counts as paid on that day.
   */
  readonly takesOnTime?: boolean;
  /** Returns the loan event to book, or a refusal. `amortization` is the loan as of today. */
  readonly decide: (state: LoanState, amortization: Amortization) => NewLoanEvent | BankError;
  /** Returns the order's own transfers that precede those which `settle` computes. */
  readonly before?: (state: LoanState) => NewTransfer[];
  /** Returns the order's own transfers that follow those which `settle` computes. */
  readonly after?: (state: LoanState, event: NewLoanEvent) => NewTransfer[];
}

/**
 * Books an order on an instalment loan as one atomic chain, with optimistic concurrency: it reads,
 * computes and sends, and starts again if what it read is out of date. Idempotent by the order's
 * id.
 */
export function bookEvent(loan: Loan, order: EventOrder): Promise<BookedOrder & Receipt> {
  const { what, head, note } = order;
  return untilBooked(what, async () => {
    const state = await readFor(loan, order);
    const chain = chainOf(state, order);
    if (chain instanceof BankError)
      return (await isIdBooked(loan, head)) ? earlierBooking(loan, order) : refuse(state, chain);
    if (await switchRules(state, order, chain.event)) return READ_AGAIN;
    const { day } = chain.event;
    await createMemoAccounts(loan, chain.transfers, state.accounts);
    const transfers = withNote(loan, chain.transfers, note, day);
    assert(transfers[0]!.id === head.id, "the order's id leads its chain");
    const results = await sendAsVersion(loan, state.history.version, transfers, chain.record);
    if (results === READ_AGAIN) return READ_AGAIN;
    const { status, timestamp } = results[0]!;
    if (isTaken(status)) return earlierBooking(loan, order);
    // A chain exceeds a limit only if a balance has changed since it was read.
    if (!isWithinLimits(what, head.id, results)) return READ_AGAIN;
    return { isNew: true, timestamp, transfers, day };
  });
}

/**
 * Returns the schedule that the loan would have after the order, or throws its refusal. Books
 * nothing.
 */
export function previewEvent(loan: Loan, order: EventOrder): Promise<LoanSchedule> {
  return untilBooked(order.what, async () => {
    const read = await asIfV3(loan.institution, await readFor(loan, order));
    // Booking the order would switch to rules version 2 today, if that mattered.
    const state = { ...read, rulesV2From: Math.min(read.rulesV2From, read.today) };
    const chain = chainOf(state, order);
    if (chain instanceof BankError) return refuse(state, chain);
    const history = { ...state.history, events: eventsWith(state, chain.event) };
    const events = eventsWith({ ...state, history }, repricingOf(state));
    return scheduleFrom({ ...history, events }, state);
  });
}

/** Returns the loan event that applies all of the institution's backdated rates to a loan. */
export function repricingOf({ today, backdated }: LoanState): NewLoanEvent {
  return { kind: 'repricing', day: today, amount: BigInt(backdated.length) };
}

async function readFor(loan: Loan, { takesOnTime }: EventOrder): Promise<LoanState> {
  const state = await readLoan(loan);
  return takesOnTime ? { ...state, onTime: await uncollectedOf(state) } : state;
}

/**
 * Throws the refusal, unless the loan has changed since `state` was read and the refusal may be
 * wrong.
 */
async function refuse(state: LoanState, refusal: BankError): Promise<typeof READ_AGAIN> {
  if (await isCurrent(state)) throw refusal;
  return READ_AGAIN;
}

/** Returns the result of an order that an earlier call has booked under the same id. */
async function earlierBooking(loan: Loan, { head, note }: EventOrder) {
  const booked = await bookedBefore(loan, head, note);
  const event = (await readHistory(loan)).events.find(({ id }) => id === head.id);
  const day = event?.day ?? (await dayOfBooking(loan.institution, loan.unit, booked.timestamp));
  return { ...booked, day };
}

/**
 * Computes the order's event and its transfers, beginning with the idempotency record, or its
 * refusal.
 */
function chainOf(state: LoanState, order: EventOrder): Settlement | BankError {
  const { what, head, graceMs, mayFollowWriteOff, decide, before, after } = order;
  const { loan, events } = state.history;
  if (loan.contract.isImported && payoutIn(events) === undefined)
    return new BankError(
      'loan_unknown',
      `loan: the import of ${nameOf(loan)} broke off; repeat 'evenkeel loan import'`,
    );
  if (!mayFollowWriteOff && claimIn(loan, state.accounts) !== null) return writtenOff(loan, what);
  const stale =
    graceMs === undefined ? null : staleDay(loan.institution, state.today, what, graceMs);
  const settled = stale ?? settle(state, (amortization) => decide(state, amortization))!;
  if (settled instanceof BankError) return settled;
  const { event } = settled;
  const isShare = ({ code }: NewTransfer) => code === TransferCode.feeShare;
  const current = loan.account('current');
  // On the borrower's statement, a transfer shows its order's id and the value date.
  const labelled = (one: NewTransfer) =>
    [one.debitAccountId, one.creditAccountId].includes(current)
      ? { ...one, userData128: head.id, userData32: event.day }
      : one;
  const linked = [
    // Readers find these by their position right after the version record.
    ...settled.transfers.filter(isShare),
    ...(before?.(state) ?? []),
    ...settled.transfers.filter((one) => !isShare(one)),
    ...(after?.(state, event) ?? []),
  ];
  return funded(what, state, { ...settled, transfers: [head, ...linked.map(labelled)] });
}

/**
 * Returns the settlement if no account block (freeze) stops it and the current account can pay it,
 * or a refusal.
 */
export function funded(what: string, state: LoanState, settled: Settlement) {
  const funds = -unreservedOf(accountIn(state, 'current')!);
  const transfers =
    blockOn(what, nonZero(settled.transfers), state.accounts) ??
    withinFunds(state.history.loan, funds, settled.transfers);
  return transfers instanceof BankError ? transfers : { ...settled, transfers };
}
