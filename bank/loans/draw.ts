import { chain, formatAmount, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { tooOldFor } from '../basics/too-old.ts';
import { businessDay, dayOfBooking } from '../institution/calendar.ts';
import { creditAfter, readCredit } from './credit.ts';
import { isWithinLimits, type Loan } from './loan.ts';
import {
  assertOrder,
  type BookedOrder,
  bookedBefore,
  hasContent,
  type Order,
  type Receipt,
  withNote,
} from './order.ts';

/** Pays the amount into the current account. The ledger itself keeps the limit. */
export async function bookDraw(loan: Loan, order: Order): Promise<Receipt> {
  return receiptOf(loan, await sendDraw(loan, order));
}

export async function bookFee(loan: Loan, order: Order): Promise<Receipt> {
  return receiptOf(loan, await sendFee(loan, order));
}

/** Works as `bookDraw`, and saves the read for the receipt. */
export async function draw(loan: Loan, order: Order): Promise<void> {
  await sendDraw(loan, order);
}

/** Works as `bookFee`, and saves the read for the receipt. */
export async function chargeFee(loan: Loan, order: Order): Promise<void> {
  await sendFee(loan, order);
}

/** A draw's transfers are booked as one chain. */
export function transfersOfDraw(loan: Loan, { id, amount }: Order): NewTransfer[] {
  const granted = loan.institution.own('granted');
  return [
    { ...loan.transfer(TransferCode.limit, loan.account('undrawn'), granted, amount), id },
    loan.transfer(TransferCode.draw, loan.account('principal'), loan.account('current'), amount),
  ];
}

async function sendDraw(loan: Loan, order: Order): Promise<BookedOrder> {
  assertOrder(order);
  const transfers = transfersOfDraw(loan, order);
  const { overLimit } = await readCredit(loan);
  // An earlier release frees credit with each repayment, also while the loan is over its limit.
  if (overLimit > 0n) {
    const [undrawn, over] = [loan.account('undrawn'), loan.account('overLimit')];
    const offset = loan.transfer(TransferCode.limit, undrawn, over, overLimit);
    transfers.push({ ...offset, flags: TransferFlag.balancingCredit });
  }
  const booked = await send(loan, 'the draw', order, transfers);
  if (booked !== null) return booked;
  const { undrawn } = creditAfter(await readCredit(loan), 0n);
  const left = formatAmount(undrawn, loan.institution.ledger.scale);
  throw new BankError(
    'over_limit',
    `amount: more than the ${left} of credit that are left; draw less, or repay first`,
  );
}

async function sendFee(loan: Loan, order: Order): Promise<BookedOrder> {
  assertOrder(order);
  const income = loan.institution.own('feeIncome');
  const fee = loan.transfer(TransferCode.fee, loan.account('feesDue'), income, order.amount);
  // No limit stands against a fee.
  return (await send(loan, 'the fee', order, [{ ...fee, id: order.id }]))!;
}

/** Gives null if the chain has met a limit. */
async function send(
  loan: Loan,
  what: string,
  { id, note }: Order,
  plain: readonly NewTransfer[],
): Promise<BookedOrder | null> {
  const { institution } = loan;
  const transfers = hasContent(note)
    ? withNote(loan, plain, note, businessDay(institution, (await institution.present()).today))
    : plain;
  const results = await institution.client
    .createTransfers(chain(transfers))
    .catch(tooOldFor('note'));
  const { status, timestamp } = results[0]!;
  if (status.startsWith('exists')) return bookedBefore(loan, plain[0]!, note);
  return isWithinLimits(what, id, results) ? { isNew: true, timestamp, transfers } : null;
}

async function receiptOf(loan: Loan, { isNew, timestamp }: BookedOrder): Promise<Receipt> {
  return { isNew, day: await dayOfBooking(loan.institution, loan.unit, timestamp) };
}
