import { type Account, formatId, type NewTransfer } from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { withDay } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { chargeableOf, UNIT_PARTS } from '../interest/accrual.ts';
import { DEBTS } from '../interest/terms.ts';
import { userDataOf } from '../loans/charged.ts';
import { claimTransfer } from '../loans/claim.ts';
import { ACCOUNT_OF_DEBT, type Loan } from '../loans/loan.ts';
import { balanceOf, type Uncharged } from '../loans/uncharged.ts';
import { markOf } from '../loans/version.ts';
import type { Course, Debts } from '../schedule/course.ts';
import { type History, lastDayOf, replay, take } from './history.ts';
import { type NewStep, principalCheckOf, userDataOfStep } from './steps.ts';

/** A step rests on this. All but the history were read after it. */
export interface Reading extends Present {
  readonly history: History;
  readonly uncharged: Uncharged;
  /** These are the current account, that for fees, and the memo accounts that exist. */
  readonly accounts: readonly Account[];
}

export interface Settlement {
  readonly step: NewStep;
  readonly mark: NewTransfer;
  readonly transfers: NewTransfer[];
}

/** A charge's user data can keep no more minor units back. */
const KEPT_MAX = 2n ** 50n;

/**
 * Gives the transfers that take the books to today, and through the step that `decide` names. That
 * sees the loan as of today, and gives null if there is nothing to do. A draw's and a fee's own
 * transfers are the caller's.
 */
export function settle(
  reading: Reading,
  decide: (course: Course) => NewStep | BankError | null,
): Settlement | BankError | null {
  const { history, today } = reading;
  const { loan, steps, version } = history;
  let { course } = replay(history, reading, steps, lastDayOf(history));
  const mismatch = mismatchOf(reading, course.owed);
  if (mismatch !== null) return mismatch;
  const was = { paid: { ...course.paid }, charged: chargedOf(course) };
  course.advanceTo(today);
  const step = decide(course);
  if (step === null || step instanceof BankError) return step;
  if (step.day === today && step.kind !== 'draw' && step.kind !== 'reversal') take(course, step);
  else course = courseAfter(reading, step);
  const paid = DEBTS.map((debt) => [debt, course.paid[debt] - was.paid[debt]] as const);
  const isLoss = step.kind === 'write-off';
  const source = isLoss ? loan.institution.own('losses') : loan.account('current');
  const payments = paid.map(([debt, amount]) => {
    const { loss, payment, returned } = TransferCode;
    const code = isLoss ? loss : amount < 0n ? returned : payment;
    const transfer = loan.transfer(code, source, loan.account(ACCOUNT_OF_DEBT[debt]), amount);
    // Statements show this as the value date.
    return { ...transfer, userData32: step.day };
  });
  const memos = [
    overdueTransfer(reading, course.payable),
    ...(isLoss
      ? [
          claimTransfer(
            loan,
            paid.reduce((sum, [, amount]) => sum + amount, 0n),
          ),
        ]
      : []),
  ];
  const all = [
    ...chargeOf(reading, chargedOf(course) - was.charged, course.running),
    ...[...payments, ...memos].filter(({ amount }) => amount > 0n),
  ];
  const checkpoint = step.kind === 'collection' && step.day === today ? course.checkpoint : null;
  const userData = userDataOfStep({
    ...step,
    bookedOn: today,
    ...(checkpoint && {
      checkpoint: { ...checkpoint, principalCheck: principalCheckOf(course.owed.principal) },
    }),
  });
  return {
    step,
    mark: { ...markOf(loan, version), ...userData },
    transfers: debtsFirst(loan, all),
  };
}

/** Works the loan out up to today, with one more step. */
export function courseAfter(reading: Reading, step: NewStep): Course {
  const { history, today } = reading;
  const next = { ...step, id: 0n, version: history.version.number, bookedOn: today };
  return replay(history, reading, [...history.steps, next], today).course;
}

/** Interest counts as charged once it has fallen due, or is paid ahead. */
function chargedOf({ owed, paid }: Course): bigint {
  return owed.interest + paid.interest;
}

/** No debt may go below 0 on the way, so what raises one comes first. */
function debtsFirst(loan: Loan, transfers: readonly NewTransfer[]): NewTransfer[] {
  const debts = DEBTS.map((debt) => loan.account(ACCOUNT_OF_DEBT[debt]));
  const lowers = ({ creditAccountId }: NewTransfer) => Number(debts.includes(creditAccountId));
  return transfers.toSorted((a, b) => lowers(a) - lowers(b));
}

/**
 * The daily totals have accrued interest on the principal as it was booked. The borrower's differs
 * from that by rounding, and by all that was backdated. So the charge clears what was accrued, but for
 * the interest that is `running`, and whole units of the difference go to the income.
 */
function chargeOf(
  { history: { loan }, uncharged: { charged, principal }, terms, today }: Reading,
  amount: bigint,
  running: bigint,
): NewTransfer[] {
  const { institution, contract } = loan;
  const first = charged.through + 1;
  const accrued = charged.dropped + chargeableOf(terms, contract, principal, first, today - 1);
  const rest = accrued - amount * UNIT_PARTS;
  const excess = (rest - (running < KEPT_MAX ? running : 0n) * UNIT_PARTS) / UNIT_PARTS;
  if (first === today && amount === 0n && excess === 0n) return [];
  const [due, cleared] = [loan.account('interestDue'), amount + excess];
  const from = (code: number, account: 'accrued' | 'interestIncome', minor: bigint) =>
    loan.transfer(code, due, institution.own(account), minor);
  const charge = from(TransferCode.charge, 'accrued', cleared < 0n ? 0n : cleared);
  const next = { through: today - 1, carried: 0n, dropped: rest - excess * UNIT_PARTS };
  return [
    { ...charge, ...userDataOf(first, next), id: withDay(charge.id, first) },
    ...(cleared < 0n ? [from(TransferCode.adjustment, 'accrued', cleared)] : []),
    ...(excess === 0n ? [] : [from(TransferCode.adjustment, 'interestIncome', -excess)]),
  ];
}

/** Brings the memo account for what is overdue to this balance. */
export function overdueTransfer(
  { history: { loan }, accounts }: Reading,
  payable: bigint,
): NewTransfer {
  const [overdue, contra] = [loan.account('overdue'), loan.institution.own('arrearsContra')];
  const account = accounts.find(({ id }) => id === overdue);
  const change = payable - (account === undefined ? 0n : debitBalance(account));
  return loan.transfer(TransferCode.memo, overdue, contra, change);
}

/** The schedule knows only the steps, so no other program may change what is owed. */
function mismatchOf(
  { history: { loan }, uncharged, accounts }: Reading,
  owed: Debts,
): BankError | null {
  const booked = {
    fees: debitBalance(accounts.find(({ id }) => id === loan.account('feesDue'))!),
    interest: debitBalance(uncharged.interestDue),
    principal: balanceOf(uncharged.principal),
  };
  const debt = DEBTS.find((one) => booked[one] !== owed[one]);
  if (debt === undefined) return null;
  const text = (minor: bigint) => loan.institution.amountText(minor);
  return new BankError(
    'loan_differs',
    `loan: account ${formatId(loan.account(ACCOUNT_OF_DEBT[debt]))} has ${text(booked[debt])} of ${debt}, and the schedule ${text(owed[debt])}; reverse what another program has booked there`,
  );
}
