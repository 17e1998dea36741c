import { formatId } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { courseOf } from '../interest/as-if.ts';
import { type Deed, deedOf, deedsOf, offsetOf } from './deeds.ts';
import { differenceOf } from './difference.ts';
import type { Loan } from './loan.ts';
import { type Basis, bookOffer, numbered } from './offer.ts';
import type { OrderNote, Receipt } from './order.ts';

export interface Reversal {
  readonly id: bigint;
  /** This is the id of the repayment, which may be a backdated one. */
  readonly repaymentId: bigint;
  readonly note?: OrderNote | undefined;
}

export async function reverseOnLine(
  loan: Loan,
  { id, repaymentId, note }: Reversal,
): Promise<Receipt & { readonly amount: bigint }> {
  const { day, amount, paidIn } = await findRepayment(loan, repaymentId);
  const { contract } = loan;
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const record = loan.transfer(TransferCode.reversal, cash, current, 0n);
  const head = numbered(loan, { ...record, id, userData128: repaymentId });
  const sequel = async (basis: Basis) => {
    const deeds = await deedsOf(loan, basis.today);
    const others = deeds.filter(({ orderId }) => orderId !== repaymentId);
    if (others.length === deeds.length) return alreadyReversed(repaymentId);
    const course = (all: readonly Deed[]) =>
      courseOf(basis.terms, contract, all, contract.firstDay, basis.today);
    const returned = loan.transfer(TransferCode.returned, current, cash, paidIn);
    return [
      ...differenceOf(loan, basis, { id, day }, course(deeds), course(others)),
      ...(paidIn > 0n ? [{ ...returned, userData128: id }] : []),
    ];
  };
  const { isNew } = await bookOffer(loan, { what: 'the reversal', head, note, day, sequel });
  return { isNew, day, amount };
}

async function findRepayment(loan: Loan, id: bigint): Promise<Deed & { paidIn: bigint }> {
  const { institution, unit } = loan;
  const isMeant = (row: { readonly id: bigint }) => row.id === id;
  // Rows with other codes may be archived.
  for (const code of [TransferCode.repayment, TransferCode.backdatedRepayment]) {
    const query = { reversed: true, side: 'credits', code: code + offsetOf(loan) } as const;
    const row = await findRow(institution.client, loan.account('current'), query, isMeant);
    if (row === undefined) continue;
    const deed = deedOf(loan, row, await dayOfBooking(institution, unit, row.timestamp));
    if (deed?.kind === 'repayment') return { ...deed, paidIn: row.amount };
  }
  throw repaymentUnknown(loan, id);
}

export function alreadyReversed(id: bigint): BankError {
  return new BankError(
    'already_reversed',
    `repayment: ${formatId(id)} was reversed under another id; nothing more is needed`,
  );
}

export function repaymentUnknown(loan: Loan, id: bigint): BankError {
  return new BankError(
    'repayment_unknown',
    `repayment: borrower ${formatId(loan.party)} has no repayment ${formatId(id)}; give the id with which it was booked`,
  );
}
