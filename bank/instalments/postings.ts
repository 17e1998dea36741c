// Turns the difference between two computations of an instalment loan into transfers.
import type { NewTransfer } from '../../client/index.ts';
import { max, sum } from '../basics/bigint.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { withDay } from '../basics/derived-id.ts';
import { chargeableOf, EXACT_UNIT } from '../interest/accrual.ts';
import { DEBTS, type Debt, type Debts } from '../interest/terms.ts';
import { userDataOf } from '../loans/charged.ts';
import { claimTransfer } from '../loans/claim.ts';
import { ACCOUNT_OF_DEBT, type Loan } from '../loans/loan.ts';
import { INCOME_OF_DEBT, refundTransfers, waivedTransfer } from '../loans/waiver.ts';
import type { Amortization } from '../schedule/amortization.ts';
import type { Earnings } from '../schedule/lateness.ts';
import { accountIn, type LoanState } from './loan-state.ts';

/**
 * Largest accrued but not yet due interest, in minor units, that an interest charge can leave on
 * the accrual account. The charge stores that rest in its user data, so a larger one is not left.
 */
const UNCHARGED_MAX = 2n ** 50n;
const EARNINGS = ['fees', 'interest'] as const;

/**
 * An instalment loan's cumulative amounts since its start, in minor units. Booking an event posts
 * the difference between the totals before and after it.
 */
interface LoanTotals extends Record<'paid' | 'shifted' | 'waived' | 'lost', Debts> {
  /**
   * Total interest charged to the borrower: all that has fallen due, or was paid, waived or written
   * off before falling due.
   */
  readonly interest: bigint;
  readonly lateCharges: bigint;
  readonly refunded: bigint;
  readonly capitalised: bigint;
  /**
   * Fees and interest moved from income to suspense (non-accrual), including those written off
   * since.
   */
  readonly suspended: Earnings;
  /** Amounts in suspense (non-accrual) that were written off. */
  readonly lostSuspended: Earnings;
}

/**
 * Returns a copy of the loan's running totals, which later changes of `amortization` do not affect.
 */
export function totalsOf(amortization: Amortization): LoanTotals {
  const { owed, paid, reallocated, waived, writtenOff, writtenOffSuspense, refunded, capitalised } =
    amortization;
  const { fees, interest } = amortization.suspended;
  return {
    ...{
      paid: { ...paid },
      shifted: { ...reallocated },
      waived: { ...waived },
      lost: { ...writtenOff },
    },
    interest: owed.interest + paid.interest + waived.interest + writtenOff.interest + capitalised,
    lateCharges: amortization.lateness.charged,
    refunded,
    capitalised,
    suspended: {
      fees: fees + writtenOffSuspense.fees,
      interest: interest + writtenOffSuspense.interest,
    },
    lostSuspended: { ...writtenOffSuspense },
  };
}

/**
 * Returns the transfers that take a loan's accounts from the totals `was` to those of `now`.
 * Payments get `valueDay` as their value date. Charged interest that end-of-day processing has not
 * accrued is credited to the account `income`.
 */
export function postingsSince(
  was: LoanTotals,
  now: Amortization,
  state: LoanState,
  valueDay: Day,
  income: bigint,
): NewTransfer[] {
  const { loan } = state.history;
  const is = totalsOf(now);
  const { capitalised, lateCharge } = TransferCode;
  const [principal, interest, fees] = [
    loan.account('principal'),
    loan.account('interestDue'),
    loan.account('feesDue'),
  ];
  const feeIncome = loan.institution.own('feeIncome');
  return [
    // Capitalisation lowers the due interest and raises the principal. So it must precede all other
    // transfers that lower a debt.
    ...nonZero([loan.transfer(capitalised, principal, interest, is.capitalised - was.capitalised)]),
    ...interestPostings(state, is.interest - was.interest, now.accruedNotDue, income),
    ...nonZero([
      loan.transfer(lateCharge, fees, feeIncome, is.lateCharges - was.lateCharges),
      ...DEBTS.flatMap((debt) => debtPostings(loan, debt, was, is, valueDay)),
      ...refundTransfers(loan, is.refunded - was.refunded),
      ...EARNINGS.map((debt) => waivedTransfer(loan, debt, is.waived[debt] - was.waived[debt])),
      ...suspensePostings(loan, was, is),
      claimTransfer(loan, sum(DEBTS.map((debt) => is.lost[debt] - was.lost[debt]))),
    ]),
  ];
}

/**
 * Returns the transfers for one debt (fees, interest or principal) between the totals `was` and
 * `is`: reallocated money, payments and write-offs. Some may be of 0.
 */
function debtPostings(loan: Loan, debt: Debt, was: LoanTotals, is: LoanTotals, valueDay: Day) {
  const { loss, payment, returned } = TransferCode;
  const account = loan.account(ACCOUNT_OF_DEBT[debt]);
  const shifted = is.shifted[debt] - was.shifted[debt];
  const paid = is.paid[debt] - was.paid[debt] - shifted;
  return [
    // A reallocation passes through fee income, because the current account may be frozen or
    // overdrawn.
    loan.transfer(TransferCode.shifted, loan.institution.own('feeIncome'), account, shifted),
    loan.transfer(paid < 0n ? returned : payment, loan.account('current'), account, paid),
    loan.transfer(loss, loan.institution.own('losses'), account, is.lost[debt] - was.lost[debt]),
  ].map((one) => ({ ...one, userData32: valueDay }));
}

/**
 * Returns the transfers to and from the loan's suspense (non-accrual) account, credits first. Some
 * may be of 0.
 */
function suspensePostings(loan: Loan, was: LoanTotals, is: LoanTotals): NewTransfer[] {
  const code = TransferCode.suspended;
  const [suspense, losses] = [loan.account('suspense'), loan.institution.own('losses')];
  const isDebit = ({ debitAccountId }: NewTransfer) => Number(debitAccountId === suspense);
  return EARNINGS.flatMap((debt) => {
    const income = loan.institution.own(INCOME_OF_DEBT[debt]);
    return [
      loan.transfer(code, income, suspense, is.suspended[debt] - was.suspended[debt]),
      loan.transfer(code, suspense, losses, is.lostSuspended[debt] - was.lostSuspended[debt]),
    ];
  }).sort((a, b) => isDebit(a) - isDebit(b));
}

/**
 * Returns the transfers that charge `amount` of interest to the borrower. End-of-day processing has
 * accrued interest on the booked principal, which differs from the schedule's interest by rounding
 * and by backdated events. So the transfers clear all that was accrued, except the interest that is
 * not yet due (`running`), and post the difference to the account `income`.
 */
function interestPostings(state: LoanState, amount: bigint, running: bigint, income: bigint) {
  const { history, uncharged, pricing, terms, today } = state;
  const [{ loan }, { charged, principal }] = [history, uncharged];
  const first = charged.through + 1;
  const accrued = charged.dropped + chargeableOf(terms, pricing, principal, first, today - 1);
  const rest = accrued - amount * EXACT_UNIT;
  const excess = (rest - (running < UNCHARGED_MAX ? running : 0n) * EXACT_UNIT) / EXACT_UNIT;
  if (first === today && amount === 0n && excess === 0n) return [];
  const [due, cleared] = [loan.account('interestDue'), amount + excess];
  const accruedId = loan.institution.own('accrued');
  const charge = loan.transfer(TransferCode.charge, due, accruedId, max(0n, cleared));
  const next = { through: today - 1, carried: 0n, dropped: rest - excess * EXACT_UNIT };
  return [
    { ...charge, ...userDataOf(first, next), id: withDay(charge.id, first) },
    ...(cleared < 0n ? [loan.transfer(TransferCode.adjustment, due, accruedId, cleared)] : []),
    ...(excess === 0n ? [] : [loan.transfer(TransferCode.adjustment, due, income, -excess)]),
  ];
}

/**
 * Returns the transfer, possibly of 0, that brings one of the loan's memo accounts to `balance`.
 * End-of-day processing finds loans that are in arrears (`overdue`), or have individual terms
 * (`ownTerms`), by these balances.
 */
export function memoTransfer(state: LoanState, name: 'overdue' | 'ownTerms', balance: bigint) {
  const { loan } = state.history;
  const [account, contra] = [accountIn(state, name), loan.institution.own('arrearsContra')];
  const change = balance - (account === undefined ? 0n : debitBalance(account));
  return loan.transfer(TransferCode.memo, loan.account(name), contra, change);
}

/**
 * Moves the transfers that lower a debt to the end, so that no debt goes below 0 while they are
 * applied in order.
 */
export function debitsFirst(loan: Loan, transfers: readonly NewTransfer[]): NewTransfer[] {
  const debts = DEBTS.map((debt) => loan.account(ACCOUNT_OF_DEBT[debt]));
  const lowers = ({ creditAccountId }: NewTransfer) => Number(debts.includes(creditAccountId));
  return transfers.toSorted((a, b) => lowers(a) - lowers(b));
}

export function nonZero(transfers: readonly NewTransfer[]): NewTransfer[] {
  return transfers.filter(({ amount }) => amount > 0n);
}
