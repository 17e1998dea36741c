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
import { type LoanSettlement, settle } from './settle.ts';

/**
 * A command on an instalment loan, such as a repayment or a waiver: its id, the conditions for
 * accepting it, and callbacks that compute what to book.
 */
export interface EventOrder extends NeededVersions {
  /** The command's name in error messages, such as "the repayment". */
  readonly what: string;
  /**
   * The first of the command's linked transfers. It has the caller's id, which makes the command
   * idempotent.
   */
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /**
   * For how many milliseconds after midnight the command is still accepted if the ended business
   * day is not closed yet. Undefined: no limit.
   */
  readonly graceMs?: number;
  /** True if the command is also accepted on a loan that is written off. */
  readonly mayFollowWriteOff?: boolean;
  /**
   * True to first look for money that reached the current account by a due day and is not collected
   * yet, so that a repayment can count it as paid on time.
   */
  readonly takesOnTime?: boolean;
  /** Returns the loan event to book, or a refusal. `amortization` is the loan as of today. */
  readonly decide: (state: LoanState, amortization: Amortization) => NewLoanEvent | BankError;
  /**
   * Returns extra transfers of the command, such as a payout, to book before the postings that are
   * computed from its event.
   */
  readonly before?: (state: LoanState) => NewTransfer[];
  /**
   * Returns extra transfers of the command, to book after the postings that are computed from its
   * event.
   */
  readonly after?: (state: LoanState, event: NewLoanEvent) => NewTransfer[];
}

/**
 * Books a command (order) on an instalment loan as one atomic chain of transfers, with optimistic
 * concurrency: it reads, computes and sends, and starts again if what it read is out of date.
 * Idempotent by the command's id.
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
    assert(transfers[0]!.id === head.id, "the chain does not begin with the order's id");
    const results = await sendAsVersion(loan, state.history.version, transfers, chain.record);
    if (results === READ_AGAIN) return READ_AGAIN;
    const { status, timestamp } = results[0]!;
    if (isTaken(status)) return earlierBooking(loan, order);
    // The transfers were checked against the balances, so exceeding a limit means that one has
    // changed since.
    if (!isWithinLimits(what, head.id, results)) return READ_AGAIN;
    return { isNew: true, timestamp, transfers, day };
  });
}

/**
 * Returns the schedule that the loan would have after a command (order), or throws its refusal.
 * Books nothing.
 */
export function previewEvent(loan: Loan, order: EventOrder): Promise<LoanSchedule> {
  return untilBooked(order.what, async () => {
    const read = await asIfV3(loan.institution, await readFor(loan, order));
    // Preview under version 2 of the loan rules, because booking would switch to it today if that
    // changed the result.
    const state = { ...read, rulesV2From: Math.min(read.rulesV2From, read.today) };
    const chain = chainOf(state, order);
    if (chain instanceof BankError) return refuse(state, chain);
    const history = { ...state.history, events: eventsWith(state, chain.event) };
    const events = eventsWith({ ...state, history }, repricingOf(state));
    return scheduleFrom({ ...history, events }, state);
  });
}

/**
 * Returns the event that makes a loan apply all product rates that were entered retroactively so
 * far. Its `amount` is their number.
 */
export function repricingOf({ today, backdated }: LoanState): NewLoanEvent {
  return { kind: 'repricing', day: today, amount: BigInt(backdated.length) };
}

async function readFor(loan: Loan, { takesOnTime }: EventOrder): Promise<LoanState> {
  const state = await readLoan(loan);
  return takesOnTime ? { ...state, onTime: await uncollectedOf(state) } : state;
}

/**
 * Throws `refusal` if the loan is unchanged since `state` was read. Otherwise the refusal may be
 * wrong, and it returns `READ_AGAIN` for a retry.
 */
async function refuse(state: LoanState, refusal: BankError): Promise<typeof READ_AGAIN> {
  if (await isCurrent(state)) throw refusal;
  return READ_AGAIN;
}

/** Returns the result of a command that an earlier call has booked under the same id. */
async function earlierBooking(loan: Loan, { head, note }: EventOrder) {
  const booked = await bookedBefore(loan, head, note);
  const event = (await readHistory(loan)).events.find(({ id }) => id === head.id);
  const day = event?.day ?? (await dayOfBooking(loan.institution, loan.unit, booked.timestamp));
  return { ...booked, day };
}

/**
 * Computes the event and the linked transfers of a command on a loan, or its refusal. The first
 * transfer has the caller's id, for idempotency.
 */
function chainOf(state: LoanState, order: EventOrder): LoanSettlement | BankError {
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
  // Label transfers on the current account with the command's id and value date, for the borrower's
  // statement.
  const labelled = (one: NewTransfer) =>
    [one.debitAccountId, one.creditAccountId].includes(current)
      ? { ...one, userData128: head.id, userData32: event.day }
      : one;
  const linked = [
    // The per-fee amounts come first, because readers expect them right after the transfer that
    // stores the event.
    ...settled.transfers.filter(isShare),
    ...(before?.(state) ?? []),
    ...settled.transfers.filter((one) => !isShare(one)),
    ...(after?.(state, event) ?? []),
  ];
  return checkFunds(what, state, { ...settled, transfers: [head, ...linked.map(labelled)] });
}

/**
 * Checks that a loan event's transfers (`settled`) can be booked: no account is frozen against
 * them, and the current account has the funds. Returns them, ready to send, or a refusal. `what`
 * names the command in errors, and `allowance` is how far they may go beyond the account's limit.
 */
export function checkFunds(
  what: string,
  state: LoanState,
  settled: LoanSettlement,
  allowance = 0n,
) {
  const funds = -unreservedOf(accountIn(state, 'current')!);
  const transfers =
    blockOn(what, nonZero(settled.transfers), state.accounts) ??
    withinFunds(state.history.loan, funds, settled.transfers, allowance);
  return transfers instanceof BankError ? transfers : { ...settled, transfers };
}
