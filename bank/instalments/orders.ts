import assert from 'node:assert/strict';
import type { NewTransfer } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { businessDay, GRACE_MS, staleDay } from '../institution/calendar.ts';
import { dueDay } from '../interest/periods.ts';
import {
  claimIn,
  nothingOwed,
  recoveredAt,
  recoveryReversal,
  reopeningOfClaim,
  transfersOfRecovery,
} from '../loans/claim.ts';
import type { Repayment } from '../loans/draft.ts';
import { feeOf, transfersOfDraw } from '../loans/draw.ts';
import { type Loan, nameOf, unreservedOf } from '../loans/loan.ts';
import type { AmountReceipt } from '../loans/order.ts';
import { type BookedOrder, dataRecord, type Order, type Receipt } from '../loans/order.ts';
import { alreadyReversed, type Reversal, repaymentUnknown } from '../loans/reverse.ts';
import { headOfWriteOff, type WriteOff } from '../loans/write-off.ts';
import { assertAgreement } from '../schedule/agreement.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { bookEvent, type EventOrder } from './book-event.ts';
import {
  EVENT_AMOUNT_MAX,
  isPayment,
  type NewLoanEvent,
  payoutIn,
  RepaymentFlag,
} from './events.ts';
import { readHistory } from './history.ts';
import type { LoanState } from './loan-state.ts';

/**
 * Pays out an instalment loan, which is possible only once. Undrawn credit lapses. `day` backdates
 * the payout.
 */
export async function drawOnce(loan: Loan, order: Order, day?: Day): Promise<Receipt> {
  const { id, amount, note } = order;
  const [granted, payout] = transfersOfDraw(loan, order) as [NewTransfer, NewTransfer];
  const decide = ({ history, today }: LoanState): NewLoanEvent | BankError => {
    const { events, agreement, version } = history;
    if (events.some(({ kind }) => kind === 'cancellation'))
      return new BankError('loan_ended', `loan: ${nameOf(loan)} is cancelled; open another loan`);
    if (payoutIn(events) !== undefined)
      return new BankError(
        'second_draw',
        `loan: ${nameOf(loan)} has instalments, and is paid out once only; open another loan`,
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
  const before = ({ history: { version } }: LoanState) => {
    const lapsed = -unreservedOf(version.undrawn) - amount;
    const { debitAccountId, creditAccountId, code } = granted;
    return [
      payout,
      ...(lapsed > 0n ? [loan.transfer(code, debitAccountId, creditAccountId, lapsed)] : []),
    ];
  };
  const head = { ...granted, id, userData32: day ?? 0 };
  return bookEvent(loan, { what: 'the draw', head, note, decide, before });
}

export function bookFeeEvent(loan: Loan, order: Order): Promise<BookedOrder> {
  const { amount, note } = order;
  const decide = ({ today }: LoanState): NewLoanEvent => ({ kind: 'fee', day: today, amount });
  return bookEvent(loan, { what: 'the fee', head: feeOf(loan, order), note, decide });
}

/**
 * Builds the command (order) for a repayment of an instalment loan, to book or preview. `day`
 * backdates it. On a written-off loan it becomes a recovery.
 */
export function repaymentOrder(loan: Loan, repayment: Repayment, day?: Day): EventOrder {
  const { id, amount, note, paysIn = false, lowersInstalment = false } = repayment;
  assert(amount > 0n, 'the amount of a repayment is not positive');
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const what = day === undefined ? 'the repayment' : 'the correction';
  const head = {
    ...dataRecord(loan, TransferCode.instalmentRepayment, id, amount),
    userData64:
      (paysIn ? RepaymentFlag.paysIn : 0n) |
      (lowersInstalment ? RepaymentFlag.lowersInstalment : 0n),
    userData32: day ?? 0,
  };
  const decide = (
    { history: { events }, accounts, today, onTime }: LoanState,
    { payOff }: Amortization,
  ): NewLoanEvent | BankError => {
    if (claimIn(loan, accounts) !== null) return { kind: 'recovery', day: today, amount };
    const first = payoutIn(events)?.day ?? today;
    if (day !== undefined && (day < first || day > today))
      return new BankError(
        'bad_input',
        `day: ${formatDay(day)} is outside the loan's days; take one from ${formatDay(first)}, when it was paid out or imported, to ${formatDay(today)}`,
      );
    // A pay-off must wait until an ended day is closed, because no later event would charge that
    // day's interest.
    const stale = amount < payOff ? null : staleDay(loan.institution, today, 'a pay-off', 0);
    const change = lowersInstalment && { change: { day: day ?? today, lowersInstalment } };
    return (
      stale ?? {
        kind: paysIn ? 'paid-in repayment' : 'repayment',
        day: day ?? today,
        amount,
        ...change,
        ...(onTime && { shares: [{ ...onTime, amount: min(onTime.amount, amount) }] }),
      }
    );
  };
  const before = ({ accounts }: LoanState) => [
    ...(paysIn ? [loan.transfer(TransferCode.paidIn, cash, current, amount)] : []),
    ...transfersOfRecovery(loan, claimIn(loan, accounts) ?? 0n, repayment),
  ];
  const graceMs = day === undefined ? GRACE_MS : 0;
  const mayFollowWriteOff = day === undefined;
  const needsVersion2 = lowersInstalment === true;
  const rules = { graceMs, mayFollowWriteOff, needsVersion2, takesOnTime: day === undefined };
  return { what, head, note, ...rules, decide, before };
}

/**
 * Reverses a repayment, recovery or collection of an instalment loan. A collection's id is listed
 * in the loan's schedule.
 */
export async function reverseEvent(
  loan: Loan,
  { id, repaymentId, note }: Reversal,
): Promise<AmountReceipt> {
  const { events } = await readHistory(loan);
  const payment = events.find(
    (one) =>
      one.id === repaymentId && (isPayment(one) || one.kind === 'recovery') && one.amount > 0n,
  );
  if (payment === undefined) throw repaymentUnknown(loan, repaymentId);
  const { day, amount, kind, version } = payment;
  const recovery = kind === 'recovery' ? await readRecovery(loan, repaymentId) : null;
  const event = { kind: 'reversal', day, amount: BigInt(version) } as const;
  const decide = ({ history }: LoanState) =>
    history.events.some((one) => one.kind === event.kind && one.amount === event.amount)
      ? alreadyReversed(repaymentId)
      : event;
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const wasPaidIn = recovery?.wasPaidIn ?? kind === 'paid-in repayment';
  const after = () => [
    ...recoveryReversal(loan, id, recovery?.recovered ?? 0n),
    ...(wasPaidIn ? [loan.transfer(TransferCode.returned, current, cash, amount)] : []),
  ];
  const head = dataRecord(loan, TransferCode.instalmentReversal, id, repaymentId);
  const mayFollowWriteOff = recovery !== null;
  const order = { what: 'the reversal', head, note, graceMs: 0, mayFollowWriteOff, decide, after };
  return { isNew: (await bookEvent(loan, order)).isNew, day, amount };
}

/**
 * Reads how much the repayment `id` on a written-off loan recovered, and whether its money was paid
 * in from cash. The loan's event stores only the amount offered.
 */
async function readRecovery(
  loan: Loan,
  id: bigint,
): Promise<{ wasPaidIn: boolean; recovered: bigint | null }> {
  const query = { code: TransferCode.instalmentRepayment, reversed: true };
  const { client } = loan.institution;
  const head = (await findRow(client, loan.account('undrawn'), query, (row) => row.id === id))!;
  return {
    wasPaidIn: (head.userData64 & RepaymentFlag.paysIn) !== 0n,
    recovered: await recoveredAt(loan, head.timestamp),
  };
}

export async function writeOffEvent(
  loan: Loan,
  { id, note }: WriteOff,
): Promise<BookedOrder & Receipt> {
  const decide = ({ today }: LoanState, { payOff }: Amortization): NewLoanEvent | BankError =>
    payOff === 0n
      ? nothingOwed(loan)
      : { kind: 'write-off', day: today, amount: min(payOff, EVENT_AMOUNT_MAX) };
  const reopening = await reopeningOfClaim(loan);
  const before = (state: LoanState) => [...reopening, ...lapseOf(state)];
  const head = headOfWriteOff(loan, id);
  return bookEvent(loan, { what: 'the write-off', head, note, graceMs: 0, decide, before });
}

/** Returns the transfer that cancels the loan's undrawn credit, or none if there is none. */
export function lapseOf({ history: { loan, version } }: LoanState): NewTransfer[] {
  const [left, granted] = [-unreservedOf(version.undrawn), loan.institution.own('granted')];
  return left > 0n ? [loan.transfer(TransferCode.limit, version.undrawn.id, granted, left)] : [];
}
