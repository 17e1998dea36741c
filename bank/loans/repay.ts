import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { rounded } from '../interest/accrual.ts';
import { allocate, DEBTS, type Debt, roundingOn, termsOn } from '../interest/terms.ts';
import { creditTransfers } from './credit.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import { type Basis, bookOffer, headOf, type Repayment } from './offer.ts';
import type { Receipt } from './order.ts';

/**
 * Charges the interest of all closed days, and then pays the debts in the order of the product's
 * terms. What is left over stays on the current account. The same id again gives the same split.
 */
export async function bookRepayment(
  loan: Loan,
  repayment: Repayment,
): Promise<Receipt & { readonly paid: Record<Debt, bigint> }> {
  const { isNew, timestamp, transfers, today } = await bookOffer(loan, {
    what: 'the repayment',
    head: headOf(loan, TransferCode.repayment, repayment),
    note: repayment.note,
    sequel: (basis) => paymentsOf(loan, repayment, basis),
  });
  const paid = (debt: Debt) =>
    transfers.find((one) => one.creditAccountId === loan.account(ACCOUNT_OF_DEBT[debt]))?.amount ??
    0n;
  return {
    isNew,
    day: await dayOfBooking(loan.institution, loan.unit, timestamp, today),
    paid: { fees: paid('fees'), interest: paid('interest'), principal: paid('principal') },
  };
}

/** Works as `bookRepayment`, and gives only the split. */
export async function repay(loan: Loan, repayment: Repayment): Promise<Record<Debt, bigint>> {
  return (await bookRepayment(loan, repayment)).paid;
}

function paymentsOf(
  loan: Loan,
  { id, amount }: Repayment,
  { terms, today, owed, credit, unchargedParts }: Basis,
): NewTransfer[] {
  const { product } = loan.contract;
  const order = termsOn(terms, product, today)?.repayment ?? DEBTS;
  const rounding = roundingOn(terms, product, today);
  // Today's corrections may have made some of the charged interest undue, which only a later charge
  // takes off. A repayment that paid it would leave as much more principal to cost interest.
  const undue = unchargedParts < 0n ? -rounded(unchargedParts, rounding).amount : 0n;
  const interest = owed.interest < undue ? 0n : owed.interest - undue;
  const paid = allocate(amount, { ...owed, interest }, order);
  return [
    ...order.map((debt) =>
      loan.transfer(
        TransferCode.payment,
        loan.account('current'),
        loan.account(ACCOUNT_OF_DEBT[debt]),
        paid[debt],
      ),
    ),
    ...creditTransfers(loan, credit, paid.principal),
  ]
    .filter((one) => one.amount > 0n)
    .map((one) => ({ ...one, userData128: id }));
}
