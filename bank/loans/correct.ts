import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { type Course, courseOf, type LoanEvent } from '../interest/as-if.ts';
import { isCorrection, type Loan, type LoanBalances, movementOf } from './loan.ts';
import { bookAfterCharging, offerOf, type Repayment } from './repay.ts';

export interface Correction extends Repayment {
  readonly kind: 'draw' | 'repayment';
  /** The draw or repayment should have been booked on this day. */
  readonly day: Day;
}

/**
 * Books a draw or repayment of an earlier day by transfers of today. The loan is worked out twice,
 * with it and without it, and the difference is booked: a repayment that came earlier leaves less
 * interest for each later one, which then pays more principal. The interest itself is put right by
 * the total and the charge of today.
 */
export async function correct(loan: Loan, correction: Correction): Promise<void> {
  const { institution, contract } = loan;
  const { kind, day, amount } = correction;
  const today = await institution.today();
  if (day < contract.firstDay || day > today) {
    const range = `${formatDay(contract.firstDay)}, when the loan began, to ${formatDay(today)}`;
    throw new BankError(
      'bad_input',
      `day: ${formatDay(day)} is outside the loan's days; take one from ${range}`,
    );
  }
  const code = kind === 'draw' ? TransferCode.backdatedDraw : TransferCode.backdatedRepayment;
  const offer = { ...offerOf(loan, code, correction), userData32: day };
  await bookAfterCharging(loan, 'the correction', amount, async (owed, present) => {
    const events = await eventsOf(loan, present.today);
    const course = (all: readonly LoanEvent[]) =>
      courseOf(present.terms, contract, all, contract.firstDay, present.today);
    const transfers = differenceOf(
      loan,
      owed,
      day,
      course(events),
      course([...events, { day, kind, amount }]),
    );
    return [offer, ...transfers.map((one) => ({ ...one, userData128: correction.id }))];
  });
}

/** Reads what the borrower has done. Earlier corrections count at the end of their days. */
async function eventsOf(loan: Loan, today: Day): Promise<LoanEvent[]> {
  const { client, diary } = loan.institution;
  const read = (account: 'principal' | 'feesDue' | 'current', code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const { repayment, fee, backdatedDraw, backdatedRepayment } = TransferCode;
  const offers = [repayment, backdatedDraw, backdatedRepayment].map((code) =>
    read('current', code),
  );
  const rows = (await Promise.all([read('principal'), read('feesDue', fee), ...offers])).flat();
  const events: LoanEvent[] = [];
  for (const row of rows.sort((a, b) => Number(a.bookedTimestamp - b.bookedTimestamp))) {
    const day = await diary.dayOf(loan.unit, row.bookedTimestamp, loan.contract.firstDay, today);
    const event = eventOf(loan, row, day);
    if (event !== null) events.push(event);
  }
  return events;
}

/** Other programs may use the bank's codes, so the accounts of a transfer must fit too. */
function eventOf(loan: Loan, row: AccountTransfer, day: Day): LoanEvent | null {
  const { code, debitAccountId, creditAccountId, amount, userData32, userData128 } = row;
  if ([debitAccountId, creditAccountId].includes(loan.account('principal'))) {
    // Payments and corrections follow from the offers below.
    const isPayment = code === TransferCode.payment && debitAccountId === loan.account('current');
    if (isPayment || isCorrection(loan, row)) return null;
    return { day, kind: 'draw', amount: movementOf(loan, row, day).amount };
  }
  if (code === TransferCode.fee)
    return debitAccountId === loan.account('feesDue') ? { day, kind: 'fee', amount } : null;
  const isOffer =
    debitAccountId === loan.institution.own('cash') && (amount === 0n || amount === userData128);
  if (!isOffer) return null;
  return {
    day: code === TransferCode.repayment ? day : userData32,
    kind: code === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: userData128,
  };
}

/** The current account settles the rest, so nothing stays on the account for corrections. */
function differenceOf(
  loan: Loan,
  owed: LoanBalances,
  from: Day,
  was: Course,
  is: Course,
): NewTransfer[] {
  const { institution, contract } = loan;
  const corrected = (accountId: bigint, amount: bigint, day = from) => ({
    ...loan.transfer(TransferCode.correction, accountId, institution.own('corrections'), amount),
    userData32: day,
  });
  const atLeast = (amount: bigint, least: bigint) => (amount < least ? least : amount);
  // Transfers beside the bank's own may have left less than the two courses reckon with.
  const gaps = is.principals.map((principal, i) => principal - was.principals[i]!);
  const principal = atLeast(gaps.at(-1)!, -owed.principal);
  const steps = gaps
    .with(-1, principal)
    .map((gap, i) => ({ amount: gap - (gaps[i - 1] ?? 0n), day: contract.firstDay + i }));
  const fees = atLeast(was.paid.fees - is.paid.fees, -owed.fees);
  const interest = atLeast(was.paid.interest - is.paid.interest, -owed.interest);
  return [
    // The principal must never go below 0 on the way.
    ...steps
      .sort((a, b) => Number(b.amount > 0n) - Number(a.amount > 0n))
      .map(({ amount, day }) => corrected(loan.account('principal'), amount, day)),
    corrected(loan.account('feesDue'), fees),
    corrected(loan.account('interestDue'), interest),
    corrected(loan.account('current'), -(principal + fees + interest)),
    loan.transfer(
      TransferCode.limit,
      loan.account('undrawn'),
      institution.own('granted'),
      principal,
    ),
  ].filter(({ amount }) => amount > 0n);
}
