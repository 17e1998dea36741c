// Loan servicing: the lender's commands that change an instalment loan, such as new terms, waivers,
// refunds and undoing.

import { formatId } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, BusyError, refuse } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { claimIn, closingOfClaim, refusalToUndo, writtenOff } from '../loans/claim.ts';
import { readCredit } from '../loans/credit.ts';
import type { Loan } from '../loans/loan.ts';
import { nameOf } from '../loans/loan.ts';
import type { AmountReceipt } from '../loans/order.ts';
import { dataRecord, type OrderNote, type Receipt } from '../loans/order.ts';
import {
  amountToRefund,
  amountToWaive,
  type FeeRefund,
  headOfRefund,
  headOfWaiver,
  type Waiver,
} from '../loans/waiver.ts';
import { LAST_DAY } from '../schedule/agreement.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { assertChange, type Change } from '../schedule/change.ts';
import type { FeeRelief } from '../schedule/fees.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { bookEvent, type EventOrder, repricingOf } from './book-event.ts';
import {
  eventsInForce,
  type LoanEvent,
  type NewLoanEvent,
  payoutIn,
  userDataOfChange,
} from './events.ts';
import { readHistory } from './history.ts';
import { amortizationOn, amortizationWith, type LoanState } from './loan-state.ts';
import { lapseOf } from './orders.ts';

/**
 * A command that changes an instalment loan's terms, such as its rate or schedule. `id` makes it
 * idempotent.
 */
export interface NewTerms extends Omit<Change, 'day'> {
  readonly id: bigint;
  /** First day of the new terms, which may be past or future. Defaults to the open business day. */
  readonly from?: Day | undefined;
  /**
   * Remittance information stored with the command. The loan's schedule lists its text as the
   * reason for the change.
   */
  readonly note?: OrderNote | undefined;
}

/**
 * A command that undoes an earlier change of terms, waiver, refund or write-off of a loan. `id`
 * makes it idempotent.
 */
export interface Undoing {
  readonly id: bigint;
  /**
   * Id of the command to undo: a change of terms, waiver, refund or write-off. Defaults to the
   * loan's write-off.
   */
  readonly orderId?: bigint | undefined;
  readonly note?: OrderNote | undefined;
}

const UNDOABLE: readonly LoanEvent['kind'][] = [
  'change',
  'waiver of fees',
  'waiver of interest',
  'refund',
  'write-off',
];
/**
 * Maximum number of fees in one waiver or refund. Each needs a transfer, and all must fit into one
 * atomic chain.
 */
const SHARES_MAX = 4_000;

export function changeOrder(loan: Loan, { id, from, note, ...terms }: NewTerms): EventOrder {
  // The terms are packed into bit fields below, before the business day is read. So validate now
  // all that does not depend on that day.
  const earliest = Math.min((terms.nextDue ?? LAST_DAY) - 1, terms.pauseUntil ?? LAST_DAY);
  assertChange({ ...terms, day: from ?? (earliest < LAST_DAY - 1 ? earliest : 1) });
  const decide = (state: LoanState, amortization: Amortization): NewLoanEvent | BankError => {
    const { history, today } = state;
    const change = { ...terms, day: from ?? today };
    const payout = payoutIn(history.events);
    if (payout === undefined || amortization.payOff === amortization.owed.fees)
      return new BankError(
        'loan_ended',
        `loan: ${nameOf(loan)} is ${payout ? 'repaid' : 'not paid out'}, so it takes no new terms; ${payout ? 'open another loan' : 'cancel it and open another'}`,
      );
    try {
      assertChange(change);
      const then = amortizationOn(state, Math.max(change.day, payout.day));
      const last = Math.max(today, then.last.due - 1);
      if (change.day < payout.day || change.day > last)
        refuse(
          'from',
          `is outside the loan's days; take one from ${formatDay(payout.day)} to ${formatDay(last)}`,
        );
      if (change.arrears !== undefined && (then.unpaidSince ?? change.day) >= change.day)
        refuse('arrears', `nothing is overdue on ${formatDay(change.day)}; leave it out`);
      const event = { kind: 'change', day: change.day, amount: 0n, change } as const;
      if (amortizationWith(state, event, change.day).last.due <= LAST_DAY) return event;
      return refuse(
        'count',
        `the last instalment would be due after ${formatDay(LAST_DAY)}; take fewer`,
      );
    } catch (error) {
      if (error instanceof BankError) return error;
      throw error;
    }
  };
  const head = dataRecord(loan, TransferCode.change, id, userDataOfChange(terms, from ?? 0));
  return { what: 'the change', head, note, graceMs: 0, needsVersion2: true, decide };
}

export function waiveEvent(loan: Loan, waiver: Waiver): Promise<AmountReceipt> {
  const { debt, fee, note } = waiver;
  const decide = (state: LoanState, amortization: Amortization): NewLoanEvent | BankError => {
    const { today } = state;
    const amountOf = (owed: bigint) => amountToWaive(loan, waiver, owed);
    if (debt === 'fees' && (hasRulesV3(state) || fee !== undefined))
      return reliefEvent('waived', today, amortization, fee, amountOf);
    const amount = amountOf(
      amortization.owed[debt] + (debt === 'interest' ? amortization.accruedNotDue : 0n),
    );
    return amount instanceof BankError ? amount : { kind: `waiver of ${debt}`, day: today, amount };
  };
  const versions = { needsVersion2: true, needsVersion3: fee !== undefined };
  const head = headOfWaiver(loan, waiver);
  return bookRelief(loan, { what: 'the waiver', head, note, ...versions, decide });
}

export function refundEvent(loan: Loan, refund: FeeRefund): Promise<AmountReceipt> {
  const { fee, note } = refund;
  const decide = ({ today }: LoanState, amortization: Amortization) =>
    reliefEvent('refunded', today, amortization, fee, (paid) => amountToRefund(loan, refund, paid));
  const head = headOfRefund(loan, refund);
  return bookRelief(loan, { what: 'the refund', head, note, needsVersion3: true, decide });
}

/**
 * Returns the event that waives or refunds fees, or a refusal. It covers all fees, or only the one
 * called `name`. The callback `amountOf` gets the most that can be waived or refunded, and chooses
 * the amount.
 */
function reliefEvent(
  relief: FeeRelief,
  day: Day,
  { fees }: Amortization,
  name: string | undefined,
  amountOf: (most: bigint) => bigint | BankError,
): NewLoanEvent | BankError {
  if (name !== undefined && !fees.all.some((one) => one.name === name))
    return new BankError(
      'bad_input',
      "fee: the loan has none of that name; 'evenkeel loan show' lists them",
    );
  const all = fees.sharesOf(relief, undefined, name);
  const amount = amountOf(all.reduce((sum, one) => sum + one.amount, 0n));
  if (amount instanceof BankError) return amount;
  const shares = fees.sharesOf(relief, amount, name);
  if (shares.length > SHARES_MAX)
    return new BankError(
      'bad_input',
      `amount: covers more than ${SHARES_MAX} fees; split it into several orders`,
    );
  return { kind: relief === 'waived' ? 'waiver of fees' : 'refund', day, amount, shares };
}

async function bookRelief(loan: Loan, order: EventOrder): Promise<AmountReceipt> {
  const { isNew, day } = await bookEvent(loan, { ...order, graceMs: 0 });
  const { amount } = (await readHistory(loan)).events.find(({ id }) => id === order.head.id)!;
  return { isNew, day, amount };
}

export function cancelEvent(loan: Loan, { id, note }: Omit<Undoing, 'orderId'>): Promise<Receipt> {
  const decide = ({ history: { events }, today }: LoanState): NewLoanEvent | BankError => {
    if (payoutIn(events) !== undefined) return paidOut(loan);
    if (!events.some(({ kind }) => kind === 'cancellation'))
      return { kind: 'cancellation', day: today, amount: 0n };
    return new BankError(
      'loan_ended',
      `loan: ${nameOf(loan)} was cancelled under another id; nothing more is needed`,
    );
  };
  const head = dataRecord(loan, TransferCode.cancelled, id, 0n);
  const what = 'the cancellation';
  return bookEvent(loan, { what, head, note, needsVersion2: true, decide, before: lapseOf });
}

export function paidOut(loan: Loan): BankError {
  return new BankError(
    'loan_paid_out',
    `loan: ${nameOf(loan)} was paid out, so it can't be cancelled; have it repaid, or write it off`,
  );
}

/**
 * Undoes new terms, a waiver, a refund or a write-off of an instalment loan, as if it had never
 * been booked. So the days since an undone write-off accrue interest.
 */
export async function undoEvent(loan: Loan, { id, orderId = 0n, note }: Undoing): Promise<Receipt> {
  const { claim } = await readCredit(loan);
  const refusal = await refusalToUndo(loan, claim);
  const isMeant = (event: LoanEvent) =>
    orderId === 0n
      ? event.kind === 'write-off'
      : event.id === orderId && UNDOABLE.includes(event.kind);
  const decide = ({ history: { events }, accounts }: LoanState): NewLoanEvent | BankError => {
    const event = eventsInForce(events).findLast(isMeant);
    if (event === undefined && orderId !== 0n)
      return events.some(isMeant)
        ? new BankError(
            'already_reversed',
            `order: ${formatId(orderId)} was undone under another id; nothing more is needed`,
          )
        : new BankError(
            'order_unknown',
            `order: ${nameOf(loan)} has no new terms, waiver, refund or write-off ${formatId(orderId)}; 'evenkeel loan show' lists them, and 'evenkeel loan reverse' takes a repayment back`,
          );
    if (claimIn(loan, accounts) !== claim)
      return new BusyError('the claim has changed meanwhile; ask again');
    if (event?.kind !== 'write-off' && claim !== null)
      return writtenOff(loan, 'undoing another order');
    if ((event === undefined || claim !== null) && refusal !== null) return refusal;
    return { kind: 'reversal', day: event!.day, amount: BigInt(event!.version) };
  };
  const after = () => (claim === null ? [] : [closingOfClaim(loan)]);
  const head = dataRecord(loan, TransferCode.undo, id, orderId);
  const rules = { graceMs: 0, mayFollowWriteOff: true, needsVersion2: true };
  return bookEvent(loan, { what: 'the undoing', head, note, ...rules, decide, after });
}

/**
 * Applies the product's retroactively entered rates to an instalment loan that is still missing
 * some, and books the difference in interest. Returns whether this call booked anything.
 */
export async function repriceEvent(loan: Loan, { backdated, today }: BankState): Promise<boolean> {
  const { product, instalments } = loan.contract;
  const { events } = await readHistory(loan);
  const inForce = eventsInForce(events);
  const applied = Number(events.findLast(({ kind }) => kind === 'repricing')?.amount ?? 0n);
  const follows =
    !instalments!.isFixed || inForce.some(({ change }) => change?.margin !== undefined);
  const first = payoutIn(events) === undefined ? Number.POSITIVE_INFINITY : instalments!.start;
  const isAffected = backdated
    .slice(applied)
    .some((rate) => rate.product === product && rate.to > first);
  if (!follows || !isAffected || inForce.some(({ kind }) => kind === 'write-off')) return false;
  // A deterministic id lets disaster recovery recognise a repeated repricing. Never change this
  // string.
  const name = `the backdated rate ${backdated.length} of account ${loan.account('undrawn')}`;
  const head = dataRecord(loan, TransferCode.repriced, derivedId(today, name, 0), 0n);
  return (
    await bookEvent(loan, {
      what: 'the backdated rate',
      head,
      note: undefined,
      decide: repricingOf,
    })
  ).isNew;
}
