import { type AccountTransfer, formatAmount, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { costOfDays, rounded } from '../interest/accrual.ts';
import { type Course, courseOf, type LoanEvent } from '../interest/as-if.ts';
import { roundingOn } from '../interest/terms.ts';
import { isCorrection, type Loan, movementOf } from './loan.ts';
import { type Basis, bookOffer, offerOf, type Repayment } from './offer.ts';

export interface Correction extends Repayment {
  readonly kind: 'draw' | 'repayment';
  /** The draw or repayment should have been booked on this day. */
  readonly day: Day;
}

interface Deed extends LoanEvent {
  /** Another program has changed the principal, and not the credit that is left. */
  readonly isForeign?: boolean;
}

/**
 * Books a draw or repayment of an earlier day by transfers of today. The loan is worked out twice,
 * with it and without it, and the difference is booked: a repayment that came earlier leaves less
 * interest for each later one, which then pays more principal. Today's total puts the interest right,
 * and today's charge gives back what was charged too much. What was charged too little is charged at
 * once, since the later repayments would have paid it.
 */
export async function correct(loan: Loan, correction: Correction): Promise<void> {
  const { kind, day, amount } = correction;
  const today = await loan.institution.today();
  const { contract } = loan;
  if (day < contract.firstDay || day > today) {
    const range = `${formatDay(contract.firstDay)}, when the loan began, to ${formatDay(today)}`;
    throw new BankError(
      'bad_input',
      `day: ${formatDay(day)} is outside the loan's days; take one from ${range}`,
    );
  }
  const code = kind === 'draw' ? TransferCode.backdatedDraw : TransferCode.backdatedRepayment;
  const offer = { ...offerOf(loan, code, correction), userData32: day };
  await bookOffer(loan, 'the correction', offer, async (basis) => {
    const events = await eventsOf(loan, basis.today);
    const course = (all: readonly LoanEvent[]) =>
      courseOf(basis.terms, contract, all, contract.firstDay, basis.today);
    const [was, is] = [course(events), course([...events, { day, kind, amount }])];
    return (
      overLimitBefore(loan, basis, events, was, is) ??
      differenceOf(loan, basis, correction, was, is)
    );
  });
}

/** A draw that has been repaid since must have fitted the limit on each of its days too. */
function overLimitBefore(
  loan: Loan,
  { owed }: Basis,
  events: readonly Deed[],
  was: Course,
  is: Course,
): BankError | null {
  const foreign = events.filter(({ isForeign }) => isForeign);
  const excesses = is.principals.map((principal, i) => {
    const since = foreign.filter(({ day }) => day > loan.contract.firstDay + i);
    const limit = since.reduce((sum, { amount }) => sum - amount, owed.undrawn + owed.principal);
    return principal > was.principals[i]! ? principal - limit : 0n;
  });
  const at = excesses.findIndex((excess) => excess > 0n);
  if (at < 0) return null;
  const over = formatAmount(excesses[at]!, loan.institution.ledger.scale);
  return new BankError(
    'over_limit',
    `amount: the loan would have been ${over} above its limit on ${formatDay(loan.contract.firstDay + at)}; draw less, or take a later day`,
  );
}

/** Reads what the borrower has done. Earlier corrections count at the end of their days. */
async function eventsOf(loan: Loan, today: Day): Promise<Deed[]> {
  const { client, diary } = loan.institution;
  const read = (account: 'principal' | 'feesDue' | 'current', code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const { repayment, fee, backdatedDraw, backdatedRepayment } = TransferCode;
  const offers = [repayment, backdatedDraw, backdatedRepayment].map((code) =>
    read('current', code),
  );
  const rows = (await Promise.all([read('principal'), read('feesDue', fee), ...offers])).flat();
  const events: Deed[] = [];
  for (const row of rows.sort((a, b) => Number(a.bookedTimestamp - b.bookedTimestamp))) {
    const day = await diary.dayOf(loan.unit, row.bookedTimestamp, loan.contract.firstDay, today);
    const event = eventOf(loan, row, day);
    if (event !== null) events.push(event);
  }
  return events;
}

/** Other programs may use the bank's codes, so the accounts of a transfer must fit too. */
function eventOf(loan: Loan, row: AccountTransfer, day: Day): Deed | null {
  const { code, debitAccountId, creditAccountId, amount, userData32, userData128 } = row;
  if ([debitAccountId, creditAccountId].includes(loan.account('principal'))) {
    // Payments and corrections follow from the offers below.
    const isPayment = code === TransferCode.payment && debitAccountId === loan.account('current');
    if (isPayment || isCorrection(loan, row)) return null;
    const isForeign = code !== TransferCode.draw || creditAccountId !== loan.account('current');
    return { day, kind: 'draw', amount: movementOf(loan, row, day).amount, isForeign };
  }
  if (code === TransferCode.fee)
    return debitAccountId === loan.account('feesDue') ? { day, kind: 'fee', amount } : null;
  const isOffer =
    debitAccountId === loan.institution.own('cash') && (amount === 0n || amount === userData128);
  if (!isOffer) return null;
  // The day that a correction names may be a first day that was corrected since.
  const named = Math.min(Math.max(userData32, loan.contract.firstDay), day);
  return {
    day: code === TransferCode.repayment ? day : named,
    kind: code === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: userData128,
  };
}

/** The current account settles the rest, so nothing stays on the account for corrections. */
function differenceOf(
  loan: Loan,
  { terms, today, owed, unchargedParts }: Basis,
  { id, day: from }: Correction,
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
  const parts = steps.reduce(
    (sum, { amount, day }) => sum + amount * costOfDays(terms, contract, day, today - 1),
    unchargedParts,
  );
  const rounding = roundingOn(terms, contract.product, today);
  const charged = atLeast(rounded(parts, rounding).amount, 0n);
  const interest = atLeast(was.paid.interest - is.paid.interest, -owed.interest - charged);
  const transfers = [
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
  ]
    .filter(({ amount }) => amount > 0n)
    .map((one) => ({ ...one, userData128: id }));
  return [...chargeAtOnce(loan, id, charged), ...transfers];
}

/** The second transfer repeats the amount on the principal, whose rows alone the next charge reads. */
function chargeAtOnce(loan: Loan, id: bigint, amount: bigint): NewTransfer[] {
  if (amount === 0n) return [];
  const { institution } = loan;
  const code = TransferCode.backdatedCharge;
  const charge = loan.transfer(
    code,
    loan.account('interestDue'),
    institution.own('accrued'),
    amount,
  );
  const note = loan.transfer(code, loan.account('principal'), institution.own('corrections'), 0n);
  return [
    { ...charge, userData128: id },
    { ...note, userData128: amount },
  ];
}
