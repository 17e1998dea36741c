import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { DEBTS } from '../interest/terms.ts';
import { claimTransfer, nothingOwed, writtenOff } from './claim.ts';
import { creditTransfers } from './credit.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import { type Basis, bookOffer } from './offer.ts';
import type { Order, Receipt } from './order.ts';

export type WriteOff = Omit<Order, 'amount'>;

export function headOfWriteOff(loan: Loan, id: bigint): NewTransfer {
  const granted = loan.institution.own('granted');
  return { ...loan.transfer(TransferCode.writeOff, granted, loan.account('undrawn'), 0n), id };
}

/**
 * Charges the interest of all closed days, takes all debts to the losses, and leaves no credit. A fee
 * books no version, so one may come at the same moment. A further write-off then adds it to the claim.
 */
export async function writeOffLine(loan: Loan, { id, note }: WriteOff): Promise<Receipt> {
  const { institution } = loan;
  const what = 'the write-off';
  const sequel = ({ owed, credit }: Basis) => {
    const all = owed.fees + owed.interest + owed.principal;
    if (all === 0n) return credit.claim === null ? nothingOwed(loan) : writtenOff(loan, what);
    const losses = institution.own('losses');
    return [
      ...DEBTS.map((debt) =>
        loan.transfer(TransferCode.loss, losses, loan.account(ACCOUNT_OF_DEBT[debt]), owed[debt]),
      ).filter(({ amount }) => amount > 0n),
      claimTransfer(loan, all),
      ...creditTransfers(loan, credit, credit.overLimit - credit.undrawn),
    ];
  };
  const offer = { what, head: headOfWriteOff(loan, id), note, mayFollowWriteOff: true, sequel };
  const { isNew, timestamp, today } = await bookOffer(loan, offer);
  return { isNew, day: await dayOfBooking(institution, loan.unit, timestamp, today) };
}
