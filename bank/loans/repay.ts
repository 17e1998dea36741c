import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { rounded } from '../interest/accrual.ts';
import { allocate, DEBTS, type Debt, roundingOn, termsOn } from '../interest/terms.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import { type Basis, bookOffer, offerOf, type Repayment } from './offer.ts';

/**
 * Charges the interest of all closed days, and then pays the debts in the order of the product's
 * terms. What is left over stays on the current account. The same id again gives the same answer.
 */
export async function repay(loan: Loan, repayment: Repayment): Promise<Record<Debt, bigint>> {
  const offer = offerOf(loan, TransferCode.repayment, repayment);
  await bookOffer(loan, 'the repayment', offer, (basis) => paymentsOf(loan, repayment, basis));
  return paidBy(loan, repayment.id);
}

function paymentsOf(
  loan: Loan,
  { id, amount }: Repayment,
  { terms, today, owed, unchargedParts }: Basis,
): NewTransfer[] {
  const { product } = loan.contract;
  const order = termsOn(terms, product, today)?.repayment ?? DEBTS;
  const rounding = roundingOn(terms, product, today);
  // Today's corrections may have made some of the charged interest undue, which only a later charge
  // takes off. A repayment that paid it would leave as much more principal to cost interest.
  const undue = unchargedParts < 0n ? -rounded(unchargedParts, rounding).amount : 0n;
  const interest = owed.interest < undue ? 0n : owed.interest - undue;
  const paid = allocate(amount, { ...owed, interest }, order);
  const { payment, limit } = TransferCode;
  return [
    ...order.map((debt) =>
      loan.transfer(
        payment,
        loan.account('current'),
        loan.account(ACCOUNT_OF_DEBT[debt]),
        paid[debt],
      ),
    ),
    loan.transfer(limit, loan.institution.own('granted'), loan.account('undrawn'), paid.principal),
  ]
    .filter((one) => one.amount > 0n)
    .map((one) => ({ ...one, userData128: id }));
}

/** The books tell what was paid, since an earlier try may have booked it. */
async function paidBy(loan: Loan, id: bigint): Promise<Record<Debt, bigint>> {
  const { client, ledger } = loan.institution;
  const rows = await Array.fromAsync(
    client.queryTransfers({ ledger: ledger.number, userData128: id, code: TransferCode.payment }),
  );
  const paid = (debt: Debt) =>
    rows.find((row) => row.creditAccountId === loan.account(ACCOUNT_OF_DEBT[debt]))?.amount ?? 0n;
  return { fees: paid('fees'), interest: paid('interest'), principal: paid('principal') };
}
