import { chain, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { businessDay, dayOfBooking } from '../institution/calendar.ts';
import { writtenOff } from './claim.ts';
import { creditAfter, type LineCredit, readCredit } from './credit.ts';
import { isWithinLimits, type Loan } from './loan.ts';
import {
  type BookedOrder,
  bookedBefore,
  hasContent,
  isIdBooked,
  isTaken,
  type Order,
  type Receipt,
  withNote,
} from './order.ts';
import { type LoanVersion, nextVersion, sendAsVersion, untilBooked } from './version.ts';

/**
 * Returns a draw's two transfers, for one atomic chain: the first uses up undrawn credit, the
 * second pays out to the current account.
 */
export function transfersOfDraw(loan: Loan, { id, amount }: Order): NewTransfer[] {
  const granted = loan.institution.own('granted');
  return [
    { ...loan.transfer(TransferCode.limit, loan.account('undrawn'), granted, amount), id },
    loan.transfer(TransferCode.draw, loan.account('principal'), loan.account('current'), amount),
  ];
}

/**
 * Books a draw on a credit line. It needs no optimistic lock, because the ledger itself enforces
 * the limit. Throws `over_limit`.
 */
export async function sendDraw(loan: Loan, order: Order): Promise<BookedOrder> {
  const transfers = transfersOfDraw(loan, order);
  const { overLimit } = await assertNotWrittenOff(loan, 'a draw', transfers[0]!);
  // An earlier release frees credit with each repayment, even while the loan is over its limit.
  if (overLimit > 0n) {
    const [undrawn, over] = [loan.account('undrawn'), loan.account('overLimit')];
    const offset = loan.transfer(TransferCode.limit, undrawn, over, overLimit);
    transfers.push({ ...offset, flags: TransferFlag.balancingCredit });
  }
  const booked = await send(loan, 'the draw', order, transfers);
  if (booked !== null) return booked;
  const { undrawn } = creditAfter(await readCredit(loan), 0n);
  const left = loan.institution.amountText(undrawn);
  throw new BankError(
    'over_limit',
    `amount: more than the ${left} of credit that are left; draw less, or repay first`,
  );
}

export function feeOf(loan: Loan, { id, amount }: Order): NewTransfer {
  const income = loan.institution.own('feeIncome');
  return { ...loan.transfer(TransferCode.fee, loan.account('feesDue'), income, amount), id };
}

/**
 * Charges a fee on a credit line. It takes the loan's next version number (optimistic lock), so
 * that it can't race with a write-off.
 */
export function sendFee(loan: Loan, order: Order): Promise<BookedOrder> {
  const fee = feeOf(loan, order);
  return untilBooked('the fee', async () => {
    const version = await nextVersion(loan);
    await assertNotWrittenOff(loan, 'a fee', fee);
    return send(loan, 'the fee', order, [fee], version);
  });
}

async function assertNotWrittenOff(
  loan: Loan,
  what: string,
  head: NewTransfer,
): Promise<LineCredit> {
  const credit = await readCredit(loan);
  if (credit.claim !== null && !(await isIdBooked(loan, head))) throw writtenOff(loan, what);
  return credit;
}

/**
 * Sends the linked transfers of a draw or fee, under the loan's optimistic lock if `version` is
 * given. Returns null if they exceeded a limit, or another command took that version first.
 */
async function send(
  loan: Loan,
  what: string,
  { id, note }: Order,
  unnoted: readonly NewTransfer[],
  version?: LoanVersion,
): Promise<BookedOrder | null> {
  const { institution } = loan;
  const transfers = hasContent(note)
    ? withNote(loan, unnoted, note, businessDay(institution, (await institution.present()).today))
    : unnoted;
  const results = version
    ? await sendAsVersion(loan, version, transfers)
    : await institution.client.createTransfers(chain(transfers));
  if (results === null) return null;
  const { status, timestamp } = results[0]!;
  if (isTaken(status)) return bookedBefore(loan, unnoted[0]!, note);
  return isWithinLimits(what, id, results) ? { isNew: true, timestamp, transfers } : null;
}

export async function receiptOf(
  loan: Loan,
  { isNew, timestamp }: BookedOrder,
  today?: Day,
): Promise<Receipt> {
  return { isNew, day: await dayOfBooking(loan.institution, loan.unit, timestamp, today) };
}
