// The public commands on a loan (orders), such as a draw or a repayment. Credit lines (loans/) and
// instalment loans (instalments/) accept the same commands but book them differently, so this file
// validates each one and dispatches it by the loan's kind.

import { refusalOfNewCredit } from './arrears/borrower.ts';
import { pastDueOf } from './arrears/past-due.ts';
import { refuse } from './basics/error.ts';
import { inParallel } from './basics/in-parallel.ts';
import { assertOpen, isClosed } from './customers/closed.ts';
import { bookEvent, previewEvent } from './instalments/book-event.ts';
import {
  bookFeeEvent,
  drawOnce,
  repaymentOrder,
  reverseEvent,
  writeOffEvent,
} from './instalments/orders.ts';
import type { LoanSchedule } from './instalments/schedule.ts';
import { readSchedule } from './instalments/schedule.ts';
import {
  cancelEvent,
  changeOrder,
  type NewTerms,
  paidOut,
  refundEvent,
  repriceEvent,
  type Undoing,
  undoEvent,
  waiveEvent,
} from './instalments/servicing.ts';
import { createLaterAccounts } from './institution/own-accounts.ts';
import { termsOn } from './interest/terms.ts';
import { amountWrittenOff } from './loans/claim.ts';
import { type Correction, correctLine } from './loans/correct.ts';
import { readCredit } from './loans/credit.ts';
import type { Repayment } from './loans/draft.ts';
import { receiptOf, sendDraw, sendFee, transfersOfDraw } from './loans/draw.ts';
import { type NewLimit, setLimitOfLine } from './loans/limit.ts';
import type { Loan } from './loans/loan.ts';
import {
  type AmountReceipt,
  assertId,
  assertNote,
  assertOrder,
  isIdBooked,
  type Order,
  type Receipt,
} from './loans/order.ts';
import { type RepayResult, repaidBy, repayLine } from './loans/repay.ts';
import { repriceLine } from './loans/reprice.ts';
import { type Reversal, reverseOnLine } from './loans/reverse.ts';
import { type LineStanding, standingOfLine } from './loans/standing.ts';
import { type FeeRefund, refundOnLine, type Waiver, waiveOnLine } from './loans/waiver.ts';
import { undoWriteOffOfLine, type WriteOff, writeOffLine } from './loans/write-off.ts';
import { readFunds } from './overdrafts/limit.ts';
import { correctForRefund } from './value-dates/refunded-fee.ts';

/** A loan's current position: balances, arrears and schedule. */
export interface Standing extends LineStanding {
  readonly daysPastDue: number;
  /** Interest and principal that are due and unpaid, in minor units. */
  readonly due: bigint;
  /** The repayment schedule of an instalment loan, or null for a credit line. */
  readonly schedule: LoanSchedule | null;
}

const LOANS_AT_ONCE = 4;

/**
 * Disburses the amount into the borrower's current account. An instalment loan can be drawn only
 * once.
 */
export async function bookDraw(loan: Loan, order: Order): Promise<Receipt> {
  assertOrder(order);
  // Refresh the bank's cached settings for the arrears check: another program may have allowed
  // several loans per borrower, or set `graceDays`.
  const { today } = await loan.institution.present();
  await assertMayDraw(loan, order);
  return isLine(loan)
    ? receiptOf(loan, await sendDraw(loan, order), today)
    : receiptOnly(drawOnce(loan, order));
}

/**
 * Disburses the amount into the borrower's current account. Cheaper than `bookDraw`: it returns no
 * receipt and doesn't refresh the bank's cached settings. So the check that refuses borrowers in
 * arrears may miss that another program has just enabled several loans per borrower, or a grace
 * period.
 */
export async function draw(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  await assertMayDraw(loan, order);
  await (isLine(loan) ? sendDraw : drawOnce)(loan, order);
}

export async function bookFee(loan: Loan, order: Order): Promise<Receipt> {
  assertOrder(order);
  await assertMayOwe(loan, order.id);
  return receiptOf(loan, await (isLine(loan) ? sendFee : bookFeeEvent)(loan, order));
}

/** Charges a fee like `bookFee`, but returns no receipt, which saves a read. */
export async function chargeFee(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  await assertMayOwe(loan, order.id);
  await (isLine(loan) ? sendFee : bookFeeEvent)(loan, order);
}

/**
 * Books a repayment, and returns how it was allocated to the debts. Any excess stays on the current
 * account. Idempotent: a retry with the same id returns the same allocation.
 */
export async function bookRepayment(
  loan: Loan,
  repayment: Repayment,
): Promise<Receipt & RepayResult> {
  assertOrder(repayment);
  if (repayment.lowersInstalment) assertSchedule(loan, 'lower-instalment');
  if (isLine(loan)) return repayLine(loan, repayment);
  const { isNew, day, transfers } = await bookEvent(loan, repaymentOrder(loan, repayment));
  return { isNew, day, ...repaidBy(loan, transfers) };
}

/** Books a repayment like `bookRepayment`, and returns only how much went to each debt. */
export async function repay(loan: Loan, repayment: Repayment): Promise<RepayResult['paid']> {
  return (await bookRepayment(loan, repayment)).paid;
}

/**
 * Books a backdated draw or repayment. Its transfers are booked today, so a draw is refused if the
 * borrower is in arrears today.
 */
export async function bookCorrection(loan: Loan, correction: Correction): Promise<Receipt> {
  assertOrder(correction);
  if (correction.kind === 'draw') {
    if (correction.paysIn) refuse('pay-in', 'only a repayment has it; leave it out');
    await loan.institution.present();
    await assertMayDraw(loan, correction);
  }
  if (correction.lowersInstalment) assertSchedule(loan, 'lower-instalment');
  if (isLine(loan)) return correctLine(loan, correction);
  if (correction.kind === 'draw') return repriced(loan, drawOnce(loan, correction, correction.day));
  return receiptOnly(bookEvent(loan, repaymentOrder(loan, correction, correction.day)));
}

/** Books a backdated draw or repayment like `bookCorrection`, without returning a receipt. */
export async function correct(loan: Loan, correction: Correction): Promise<void> {
  await bookCorrection(loan, correction);
}

/**
 * Reverses a repayment: recalculates the loan as if it had never been made, even if that exceeds
 * the credit limit. Money that was paid in goes back to the institution's cash, and other money to
 * the current account. The receipt has the day and the amount of the reversed repayment.
 */
export async function reverseRepayment(loan: Loan, reversal: Reversal): Promise<AmountReceipt> {
  assertId('id', reversal.id);
  assertId('repayment', reversal.repaymentId);
  assertNote(reversal.note);
  await assertMayOwe(loan, reversal.id);
  return (isLine(loan) ? reverseOnLine : reverseEvent)(loan, reversal);
}

/**
 * Changes a credit line's limit. A limit below the drawn principal leaves no credit and calls
 * nothing in. Repayments then free credit only once the principal is below the new limit.
 */
export async function setLimit(loan: Loan, limit: NewLimit): Promise<Receipt> {
  if (limit.limit > 0n) await assertMayOwe(loan, limit.id);
  if (isLine(loan)) return setLimitOfLine(loan, limit);
  refuse('limit', 'an instalment loan has no limit to change; open another loan');
}

/**
 * Writes off the whole debt, including the interest of all closed days. The borrower still owes the
 * returned `amount` as an off-balance-sheet claim, and later repayments are booked as income from
 * recoveries.
 */
export async function writeOff(loan: Loan, order: WriteOff): Promise<AmountReceipt> {
  assertId('id', order.id);
  assertNote(order.note);
  const { institution } = loan;
  if (institution.version === 0) await createLaterAccounts(institution);
  const { isNew, day, timestamp } = await (isLine(loan) ? writeOffLine : writeOffEvent)(
    loan,
    order,
  );
  return { isNew, day, amount: await amountWrittenOff(loan, timestamp) };
}

/**
 * Gives an instalment loan new terms. If they take effect on a past day, the difference is booked
 * today.
 */
export async function changeLoan(loan: Loan, terms: NewTerms): Promise<Receipt> {
  assertId('id', terms.id);
  assertNote(terms.note);
  assertSchedule(loan, 'loan');
  return repriced(loan, bookEvent(loan, changeOrder(loan, terms)));
}

/**
 * Dry run of `changeLoan`: returns the resulting schedule, or throws the same error. Books nothing.
 */
export async function previewChange(
  loan: Loan,
  terms: Omit<NewTerms, 'id'>,
): Promise<LoanSchedule> {
  assertSchedule(loan, 'loan');
  return previewEvent(loan, changeOrder(loan, { ...terms, id: 1n }));
}

/**
 * Dry run of `bookRepayment` on an instalment loan: returns the resulting schedule, or throws the
 * same error. Books nothing.
 */
export async function previewRepayment(
  loan: Loan,
  repayment: Omit<Repayment, 'id'>,
): Promise<LoanSchedule> {
  const order = { ...repayment, id: 1n };
  assertOrder(order);
  assertSchedule(loan, 'preview');
  return previewEvent(loan, repaymentOrder(loan, order));
}

/** Waives fees or interest that are owed. The receipt has the amount waived. */
export async function waive(loan: Loan, waiver: Waiver): Promise<AmountReceipt> {
  if (waiver.debt !== 'fees' && waiver.debt !== 'interest')
    refuse('debt', 'must be fees or interest');
  if (waiver.debt === 'interest' && waiver.fee !== undefined)
    refuse('fee', 'a waiver of interest does not name a fee; leave it out');
  assertRelief(loan, waiver, 'a waiver');
  return (isLine(loan) ? waiveOnLine : waiveEvent)(loan, waiver);
}

/**
 * Refunds paid fees, including late charges, to the current account. The receipt has the amount
 * refunded, and the overdraft `interest` that the fees had cost, which is refunded too.
 */
export async function refundFee(
  loan: Loan,
  refund: FeeRefund,
): Promise<AmountReceipt & { readonly interest: bigint }> {
  if (refund.amount === undefined && !refund.all)
    refuse('amount', 'missing; give an amount, or all');
  assertRelief(loan, refund, 'a refund');
  const receipt = await (isLine(loan) ? refundOnLine : refundEvent)(loan, refund);
  const fees = refund.fee === undefined ? [] : (await readSchedule(loan)).fees;
  const chargedOn = fees.find(({ name }) => name === refund.fee)?.day;
  return { ...receipt, interest: await correctForRefund(loan, refund.id, chargedOn) };
}

/** Cancels a loan that was never disbursed. For a credit line, sets the limit to 0. */
export async function cancelLoan(loan: Loan, order: WriteOff): Promise<Receipt> {
  assertId('id', order.id);
  assertNote(order.note);
  if (!isLine(loan)) return receiptOnly(cancelEvent(loan, order));
  const [principal] = await loan.institution.client.lookupAccounts([loan.account('principal')]);
  if (principal!.debitsPosted > 0n) throw paidOut(loan);
  return setLimitOfLine(loan, { id: order.id, limit: 0n }, order.note);
}

/**
 * Undoes a write-off. On an instalment loan it can also undo a change of terms, a waiver or a fee
 * refund.
 */
export async function undoOrder(loan: Loan, undoing: Undoing): Promise<Receipt> {
  assertId('id', undoing.id);
  assertId('order', undoing.orderId ?? 1n);
  assertNote(undoing.note);
  await assertMayOwe(loan, undoing.id);
  if (!isLine(loan)) return repriced(loan, undoEvent(loan, undoing));
  if (undoing.orderId === undefined) return repriced(loan, undoWriteOffOfLine(loan, undoing));
  refuse('order', 'on a credit line only the write-off can be undone; leave the order out');
}

/**
 * Returns a loan's balances, arrears and schedule. `current` is the balance of the borrower's
 * current account, excluding any overdraft limit.
 */
export async function standingOf(loan: Loan): Promise<Standing> {
  const [debts, [funds]] = await Promise.all([
    debtsOf(loan),
    readFunds(loan.institution, [loan.account('current')]),
  ]);
  return { ...debts, current: funds!.balance };
}

async function debtsOf(loan: Loan): Promise<Standing> {
  const { institution } = loan;
  if (isLine(loan)) {
    const [standing, present] = await Promise.all([standingOfLine(loan), institution.present()]);
    const { days, amount } =
      standing.interest + standing.overLimit === 0n
        ? { days: 0, amount: 0n }
        : (await pastDueOf([loan], present))[0]!;
    return { ...standing, daysPastDue: days, due: amount, schedule: null };
  }
  const [schedule, balances, credit, { terms, today }] = await Promise.all([
    readSchedule(loan),
    loan.balances(),
    readCredit(loan),
    institution.present(),
  ]);
  const { daysPastDue, due, payOff } =
    credit.claim === null ? schedule : { daysPastDue: 0, due: 0n, payOff: 0n };
  return {
    ...balances,
    limit: schedule.drawn?.amount ?? balances.undrawn,
    overLimit: 0n,
    claim: credit.claim,
    today,
    terms: termsOn(terms, loan.contract.product, today),
    chargedThrough: schedule.chargedThrough,
    uncharged: payOff - balances.principal - balances.fees - balances.interest,
    owed: payOff,
    daysPastDue,
    due,
    schedule,
  };
}

/** Returns the position (`standingOf`) of each loan, in order, with bounded concurrency. */
export async function standingsOf(loans: readonly Loan[]): Promise<Standing[]> {
  const standings: Standing[] = [];
  await inParallel([...loans.entries()], LOANS_AT_ONCE, async ([i, loan]) => {
    standings[i] = await standingOf(loan);
  });
  return standings;
}

function isLine({ contract }: Loan): boolean {
  return contract.instalments === undefined;
}

function assertSchedule(loan: Loan, field: string): void {
  if (isLine(loan))
    refuse(
      field,
      `loan ${loan.number} is a credit line, and has no schedule; change its limit, or its product's rate`,
    );
}

/**
 * Throws `account_closed` if the borrower's current account is closed, because it could not repay a
 * new debt. The ledger alone would accept a booking that doesn't touch that account. Passes if
 * transfer `id` exists, so that a retry of a booked command still succeeds.
 */
async function assertMayOwe(loan: Loan, id: bigint): Promise<void> {
  const { client } = loan.institution;
  const [current] = await client.lookupAccounts([loan.account('current')]);
  if (current && isClosed(current) && (await client.lookupTransfers([id])).length === 0)
    assertOpen('borrower', current);
}

function assertRelief(loan: Loan, order: FeeRefund, what: string): void {
  assertOrder({ ...order, amount: order.amount ?? 1n });
  if (order.all && order.amount !== undefined) refuse('amount', 'give either an amount or all');
  if (!order.note?.text?.trim()) refuse('reason', `missing; ${what} needs one`);
  if (order.fee !== undefined && isLine(loan))
    refuse('fee', "a credit line's fees have no names; give an amount alone");
}

async function receiptOnly(booking: Promise<Receipt>): Promise<Receipt> {
  const { isNew, day } = await booking;
  return { isNew, day };
}

/**
 * Awaits a booking on a loan, and then books the interest difference of any backdated rate changes,
 * because the booking may have added past days that such a rate covers. If that is interrupted, a
 * retry of the command completes it.
 */
async function repriced(loan: Loan, booking: Promise<Receipt>): Promise<Receipt> {
  const receipt = await receiptOnly(booking);
  const present = await loan.institution.present();
  if (present.backdated.length > 0)
    await (isLine(loan) ? repriceLine : repriceEvent)(loan, present);
  return receipt;
}

/**
 * Throws `in_arrears` if the borrower's arrears forbid a draw, unless this is a retry of a draw
 * that is already booked.
 */
async function assertMayDraw(loan: Loan, order: Order): Promise<void> {
  const refusal = await refusalOfNewCredit(
    loan.institution,
    loan.party,
    loan.contract.product,
    loan.number,
  );
  if (refusal !== null && !(await isIdBooked(loan, transfersOfDraw(loan, order)[0]!)))
    throw refusal;
}
