import assert from 'node:assert/strict';
import type { NewTransfer } from '../../client/index.ts';
import { max, sum } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { rounded } from '../interest/accrual.ts';
import { allocate, DEBTS, type Debt, roundingOn, termsOn } from '../interest/terms.ts';
import { transfersOfRecovery } from './claim.ts';
import { creditTransfers } from './credit.ts';
import { bookDraft, type LineState, orderRecord, type Repayment } from './draft.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import type { Receipt } from './order.ts';

export interface RepayResult {
  readonly paid: Record<Debt, bigint>;
  /** Amount that went to the debt of a written-off loan, as a recovery. */
  readonly recovered: bigint;
}

/**
 * Books a repayment on a credit line. It charges the interest of all closed days, then pays the
 * debts in the order of the product's terms.
 */
export async function repayLine(loan: Loan, repayment: Repayment): Promise<Receipt & RepayResult> {
  const { isNew, timestamp, transfers, today } = await bookDraft(loan, {
    what: 'the repayment',
    head: orderRecord(loan, TransferCode.repayment, repayment),
    note: repayment.note,
    mayFollowWriteOff: true,
    build: (state) =>
      state.credit.claim === null
        ? paymentsOf(loan, repayment, state)
        : transfersOfRecovery(loan, state.credit.claim, repayment),
  });
  const day = await dayOfBooking(loan.institution, loan.unit, timestamp, today);
  return { isNew, day, ...repaidBy(loan, transfers) };
}

/** Returns a repayment's allocation to the debts, as its transfers show it. */
export function repaidBy(loan: Loan, transfers: readonly NewTransfer[]): RepayResult {
  const amountOf = (code: number, account: bigint) =>
    transfers.find((one) => one.code === code && one.creditAccountId === account)?.amount ?? 0n;
  const paid = (debt: Debt) => amountOf(TransferCode.payment, loan.account(ACCOUNT_OF_DEBT[debt]));
  return {
    paid: { fees: paid('fees'), interest: paid('interest'), principal: paid('principal') },
    recovered: amountOf(TransferCode.recovery, loan.institution.own('recoveries')),
  };
}

function paymentsOf(
  loan: Loan,
  { id, amount }: Repayment,
  { terms, today, owed, credit, exactUncharged }: LineState,
): NewTransfer[] {
  assert(amount > 0n && credit.claim === null, 'a repayment has no amount, or is a recovery');
  const { product } = loan.contract;
  const order = termsOn(terms, product, today)?.repayment ?? DEBTS;
  const rounding = roundingOn(terms, product, today);
  // Backdated bookings of today may have cancelled interest that was already charged, which only a
  // later charge refunds. Don't pay it, because that would leave that much more principal to accrue
  // interest.
  const undue = exactUncharged < 0n ? -rounded(exactUncharged, rounding).amount : 0n;
  const open = { ...owed, interest: max(0n, owed.interest - undue) };
  const paid = allocate(amount, open, order);
  assert(sum(Object.values(paid)) <= amount, 'more is taken than was offered');
  assert(!DEBTS.some((debt) => paid[debt] > open[debt]), 'a debt is overpaid');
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
