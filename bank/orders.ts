// Credit lines (loans/) and instalment loans (instalments/) take the same orders, and book them
// differently. This file leads each order to its loan's kind.

import { arrearsAgainst } from './arrears/borrower.ts';
import { pastDueOf } from './arrears/past-due.ts';
import { BankError } from './basics/error.ts';
import { inParallel } from './basics/in-parallel.ts';
import { assertOpen, isClosed } from './customers/closed.ts';
import { bookStep, previewStep } from './instalments/book-step.ts';
import {
  chargeFeeStep,
  drawOnce,
  repaymentOrder,
  reverseStep,
  writeOffStep,
} from './instalments/orders.ts';
import type { LoanSchedule } from './instalments/schedule.ts';
import { readSchedule } from './instalments/schedule.ts';
import {
  cancelStep,
  changeOrder,
  type NewTerms,
  paidOut,
  refundStep,
  repriceStep,
  type Undoing,
  undoStep,
  waiveStep,
} from './instalments/servicing.ts';
import { createLaterAccounts } from './institution/version.ts';
import { termsOn } from './interest/terms.ts';
import { amountWrittenOff } from './loans/claim.ts';
import { type Correction, correctLine } from './loans/correct.ts';
import { readCredit } from './loans/credit.ts';
import { receiptOf, sendDraw, sendFee, transfersOfDraw } from './loans/draw.ts';
import { type NewLimit, setLimitOfLine } from './loans/limit.ts';
import type { Loan } from './loans/loan.ts';
import type { Repayment } from './loans/offer.ts';
import {
  assertId,
  assertNote,
  assertOrder,
  isIdBooked,
  type Order,
  type Receipt,
} from './loans/order.ts';
import { type Repaid, repaidBy, repayLine } from './loans/repay.ts';
import { repriceLine } from './loans/reprice.ts';
import { type Reversal, reverseOnLine } from './loans/reverse.ts';
import { type LineStanding, standingOfLine } from './loans/standing.ts';
import { type FeeRefund, refundOnLine, type Waiver, waiveOnLine } from './loans/waiver.ts';
import { undoWriteOffOfLine, type WriteOff, writeOffLine } from './loans/write-off.ts';
import { readFunds } from './overdrafts/limit.ts';

export interface Standing extends LineStanding {
  readonly daysPastDue: number;
  /** This much interest and principal has fallen due and is not paid. */
  readonly due: bigint;
  /** Only an instalment loan has this. */
  readonly schedule: LoanSchedule | null;
}

const LOANS_AT_ONCE = 4;

/** Pays the amount into the current account. An instalment loan is paid out once. */
export async function bookDraw(loan: Loan, order: Order): Promise<Receipt> {
  assertOrder(order);
  // The diary tells of loans and days of grace that another program has brought in.
  const { today } = await loan.institution.present();
  await assertMayDraw(loan, order);
  return isLine(loan)
    ? receiptOf(loan, await sendDraw(loan, order), today)
    : plain(drawOnce(loan, order));
}

/**
 * Works as `bookDraw`, and saves the read of the diary. So it learns of the institution's first loan
 * with a number, or first `graceDays`, only once another call has read that.
 */
export async function draw(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  await assertMayDraw(loan, order);
  await (isLine(loan) ? sendDraw : drawOnce)(loan, order);
}

export async function bookFee(loan: Loan, order: Order): Promise<Receipt> {
  assertOrder(order);
  await assertMayOwe(loan, order.id);
  return receiptOf(loan, await (isLine(loan) ? sendFee : chargeFeeStep)(loan, order));
}

/** Works as `bookFee`, and saves the read for the receipt. */
export async function chargeFee(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  await assertMayOwe(loan, order.id);
  await (isLine(loan) ? sendFee : chargeFeeStep)(loan, order);
}

/** What is left over stays on the current account. The same id again gives the same split. */
export async function bookRepayment(loan: Loan, repayment: Repayment): Promise<Receipt & Repaid> {
  assertOrder(repayment);
  if (repayment.lowersInstalment) assertSchedule(loan, 'lower-instalment');
  if (isLine(loan)) return repayLine(loan, repayment);
  const { isNew, day, transfers } = await bookStep(loan, repaymentOrder(loan, repayment));
  return { isNew, day, ...repaidBy(loan, transfers) };
}

/** Works as `bookRepayment`, and gives only the split. */
export async function repay(loan: Loan, repayment: Repayment): Promise<Repaid['paid']> {
  return (await bookRepayment(loan, repayment)).paid;
}

/** Books a draw or repayment of an earlier day by transfers of today, so today's arrears refuse a draw. */
export async function bookCorrection(loan: Loan, correction: Correction): Promise<Receipt> {
  assertOrder(correction);
  if (correction.kind === 'draw') {
    if (correction.paysIn)
      throw new BankError('bad_input', 'pay-in: only a repayment has it; leave it out');
    await loan.institution.present();
    await assertMayDraw(loan, correction);
  }
  if (correction.lowersInstalment) assertSchedule(loan, 'lower-instalment');
  if (isLine(loan)) return correctLine(loan, correction);
  if (correction.kind === 'draw') return repriced(loan, drawOnce(loan, correction, correction.day));
  return plain(bookStep(loan, repaymentOrder(loan, correction, correction.day)));
}

/** Works as `bookCorrection`, without a receipt. */
export async function correct(loan: Loan, correction: Correction): Promise<void> {
  await bookCorrection(loan, correction);
}

/**
 * Corrects the loan as if the repayment had never come, whatever the limit is. Money that was paid in
 * goes back to the institution's cash, and other money to the current account. The receipt has the day
 * and the amount of the repayment.
 */
export async function reverseRepayment(
  loan: Loan,
  reversal: Reversal,
): Promise<Receipt & { readonly amount: bigint }> {
  assertId('id', reversal.id);
  assertId('repayment', reversal.repaymentId);
  assertNote(reversal.note);
  await assertMayOwe(loan, reversal.id);
  return (isLine(loan) ? reverseOnLine : reverseStep)(loan, reversal);
}

/**
 * A limit below what is drawn leaves no credit and takes nothing back. Repayments then free credit only
 * once the principal is below the new limit.
 */
export async function setLimit(loan: Loan, limit: NewLimit): Promise<Receipt> {
  if (limit.limit > 0n) await assertMayOwe(loan, limit.id);
  if (isLine(loan)) return setLimitOfLine(loan, limit);
  throw new BankError(
    'bad_input',
    'limit: an instalment loan has none to change; open another loan',
  );
}

/**
 * Takes all that is owed, with the interest of all closed days, to the losses. The borrower still owes
 * it: `amount` becomes a claim, and later repayments are income from recoveries.
 */
export async function writeOff(
  loan: Loan,
  order: WriteOff,
): Promise<Receipt & { readonly amount: bigint }> {
  assertId('id', order.id);
  assertNote(order.note);
  const { institution } = loan;
  if (institution.version === 0) await createLaterAccounts(institution);
  const { isNew, day, timestamp } = await (isLine(loan) ? writeOffLine : writeOffStep)(loan, order);
  return { isNew, day, amount: await amountWrittenOff(loan, timestamp) };
}

/** Gives an instalment loan new terms. If their day is past, the difference is booked today. */
export async function changeLoan(loan: Loan, terms: NewTerms): Promise<Receipt> {
  assertId('id', terms.id);
  assertNote(terms.note);
  assertSchedule(loan, 'loan');
  return repriced(loan, bookStep(loan, changeOrder(loan, terms)));
}

/** Gives the schedule that `changeLoan` would leave, or its refusal. Nothing is booked. */
export async function previewChange(
  loan: Loan,
  terms: Omit<NewTerms, 'id'>,
): Promise<LoanSchedule> {
  assertSchedule(loan, 'loan');
  return previewStep(loan, changeOrder(loan, { ...terms, id: 1n }));
}

/** Gives the schedule that `bookRepayment` would leave, or its refusal. Nothing is booked. */
export async function previewRepayment(
  loan: Loan,
  repayment: Omit<Repayment, 'id'>,
): Promise<LoanSchedule> {
  const order = { ...repayment, id: 1n };
  assertOrder(order);
  assertSchedule(loan, 'preview');
  return previewStep(loan, repaymentOrder(loan, order));
}

/** Waives fees or interest that are owed. The receipt has the amount. */
export async function waive(
  loan: Loan,
  waiver: Waiver,
): Promise<Receipt & { readonly amount: bigint }> {
  if (waiver.debt !== 'fees' && waiver.debt !== 'interest')
    throw new BankError('bad_input', 'debt: must be fees or interest');
  if (waiver.debt === 'interest' && waiver.fee !== undefined)
    throw new BankError('bad_input', 'fee: a waiver of interest has none; leave it out');
  assertRelief(loan, waiver, 'a waiver');
  return (isLine(loan) ? waiveOnLine : waiveStep)(loan, waiver);
}

/** Gives fees that were paid, late charges too, back to the current account. The receipt has the amount. */
export async function refundFee(
  loan: Loan,
  refund: FeeRefund,
): Promise<Receipt & { readonly amount: bigint }> {
  if (refund.amount === undefined && !refund.all)
    throw new BankError('bad_input', 'amount: missing; give it, or all');
  assertRelief(loan, refund, 'a refund');
  return (isLine(loan) ? refundOnLine : refundStep)(loan, refund);
}

/** Cancels a loan that was never paid out. A credit line gets the limit 0. */
export async function cancelLoan(loan: Loan, order: WriteOff): Promise<Receipt> {
  assertId('id', order.id);
  assertNote(order.note);
  if (!isLine(loan)) return plain(cancelStep(loan, order));
  const [principal] = await loan.institution.client.lookupAccounts([loan.account('principal')]);
  if (principal!.debitsPosted > 0n) throw paidOut(loan);
  return setLimitOfLine(loan, { id: order.id, limit: 0n }, order.note);
}

/** Takes back a write-off, or on an instalment loan also new terms, a waiver or a refund. */
export async function undoOrder(loan: Loan, undoing: Undoing): Promise<Receipt> {
  assertId('id', undoing.id);
  assertId('order', undoing.orderId ?? 1n);
  assertNote(undoing.note);
  await assertMayOwe(loan, undoing.id);
  if (!isLine(loan)) return repriced(loan, undoStep(loan, undoing));
  if (undoing.orderId === undefined) return repriced(loan, undoWriteOffOfLine(loan, undoing));
  throw new BankError(
    'bad_input',
    'order: of a credit line only the write-off can be undone; leave it out',
  );
}

/** `current` is the customer's own money, without an overdraft limit. */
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
      standing.interest === 0n ? { days: 0, amount: 0n } : (await pastDueOf([loan], present))[0]!;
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

/** Reads several loans, a few at a time. */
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
    throw new BankError(
      'bad_input',
      `${field}: loan ${loan.number} is a credit line, and has no schedule; change its limit, or its product's rate`,
    );
}

/** A closed current account could repay no new debt, and these orders may not touch it. A repeat passes. */
async function assertMayOwe(loan: Loan, id: bigint): Promise<void> {
  const { client } = loan.institution;
  const [current] = await client.lookupAccounts([loan.account('current')]);
  if (current && isClosed(current) && (await client.lookupTransfers([id])).length === 0)
    assertOpen('borrower', current);
}

function assertRelief(loan: Loan, order: FeeRefund, what: string): void {
  assertOrder({ ...order, amount: order.amount ?? 1n });
  if (order.all && order.amount !== undefined)
    throw new BankError('bad_input', 'amount: give either this or all');
  if (!order.note?.text?.trim())
    throw new BankError('bad_input', `reason: missing; ${what} needs one`);
  if (order.fee !== undefined && isLine(loan))
    throw new BankError(
      'bad_input',
      "fee: a credit line's fees have no names; give an amount alone",
    );
}

async function plain(booking: Promise<Receipt>): Promise<Receipt> {
  const { isNew, day } = await booking;
  return { isNew, day };
}

/** The order may give the loan days of a backdated rate that has passed it by. A repeat makes up for a break. */
async function repriced(loan: Loan, booking: Promise<Receipt>): Promise<Receipt> {
  const receipt = await plain(booking);
  const present = await loan.institution.present();
  if (present.backdated.length > 0) await (isLine(loan) ? repriceLine : repriceStep)(loan, present);
  return receipt;
}

/** A retry of a draw that was booked is no new draw. */
async function assertMayDraw(loan: Loan, order: Order): Promise<void> {
  const refusal = await arrearsAgainst(loan);
  if (refusal !== null && !(await isIdBooked(loan, transfersOfDraw(loan, order)[0]!)))
    throw refusal;
}
